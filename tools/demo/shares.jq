# SPDX-License-Identifier: LGPL-2.1-or-later
# Calculates and draws each path's share of the I/O, for "lab measure".

def completed: .stats.reads + .stats.writes;

# The input has two replies to "pathctl path list", each followed by its time in seconds.
def shares:
  . as [$before, $from, $after, $to]
  | ($before.paths | INDEX(.name)) as $earlier
  | [$after.paths[] | {name, portal, usable, state, in_use, requests: (completed - ($earlier[.name] | completed))}]
  | (map(.requests) | add) as $requests
  | {$requests, iops: ($requests / ($to - $from) | round),
     paths: sort_by(.name) | map(.percent = 100 * .requests / ([$requests, 1] | max))};

def times($count): [range($count) as $_ | .] | join("");
def bar: (. * 0.32 | round) as $length | ("█" | times($length)) + ("·" | times(32 - $length));
def remark($is_balanced):
  if .usable | not then "  \(.state)"
  elif $is_balanced and (.in_use | not) then "  sidelined by pathd"
  else "" end;

def bars:
  .iops as $iops
  | (.paths | map(select(.in_use)) | length > 1) as $is_balanced
  | .paths | map("  \(.name)  \(.portal)  \(.percent | bar) \("  \(.percent | round)"[-3:])%\(remark($is_balanced))")
  | .[0] += "  \($iops) IOPS in total"
  | .[];
