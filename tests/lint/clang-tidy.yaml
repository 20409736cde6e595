# SPDX-License-Identifier: LGPL-2.1-or-later
# The checks for new C files; see new-files.sh.
Checks:
  - -*
  - bugprone-*
  - cert-*
  - misc-*
  # It objects to most functions with two strings or two numbers.
  - -bugprone-easily-swappable-parameters
  # Many of our macros take a type or a member, which cannot be in parentheses.
  - -bugprone-macro-parentheses
  # It takes any enum next to a union for that union's tag.
  - -bugprone-tagged-union-member-count
  # It requires glibc's private headers, and ignores that a module's header includes its types.
  - -misc-include-cleaner
  # The signature of a callback is given.
  - -misc-unused-parameters
  # -Wmissing-prototypes covers it, without objecting to the entry point of a fuzzer.
  - -misc-use-internal-linkage
CheckOptions:
  bugprone-implicit-widening-of-multiplication-result.IgnoreConstantIntExpr: true
  # The default list adds the printf family. We check a stream once at its end, and truncate messages on purpose.
  cert-err33-c.CheckedFunctions: >-
    ^::(aligned_alloc|calloc|malloc|realloc)$;^::(fopen|freopen|fread|fwrite|fgets|fseek|fscanf|sscanf)$;
    ^::(remove|rename|strtol|strtoll|strtoul|strtoull|strtod)$
WarningsAsErrors: "*"
# A new header is checked separately, and an older one not at all.
HeaderFilterRegex: ^$
# The compile commands are those of GCC, which also reports the warnings.
RemovedArgs: [-fzero-init-padding-bits=all]
ExtraArgsBefore: [-w]
