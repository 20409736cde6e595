# SPDX-License-Identifier: LGPL-2.1-or-later
# fish completion for pathctl. The candidates come from `pathctl help --complete`.

function __pathctl_complete
    set -l words (commandline --current-process --tokenize --cut-at-cursor)
    set -l current (commandline --current-token --cut-at-cursor)
    set -l candidates ($words[1] help --complete $words[2..] "$current" 2>/dev/null)
    if test "$candidates[1]" = :files
        __fish_complete_path "$current"
    else
        string join -- \n $candidates
    end
end

complete --command pathctl --no-files --arguments '(__pathctl_complete)'
