# SPDX-License-Identifier: LGPL-2.1-or-later
# The scripts of tests/schedule. They need root and the builds that tests/run creates.
run_one = find_program('run-one')
# meson reconfigures when a file in the arguments changes.
schedule = run_command('awk', '-f', files('schedule.awk', '../schedule'), check : true)
foreach line : schedule.stdout().strip().split('\n')
  row = line.split()
  command = []
  column = 0
  foreach word : row
    if column >= 4
      command += word
    endif
    column += 1
  endforeach
  timeout = 400 + 10 * row[3].to_int()
  test(
    row[0],
    run_one,
    args : [row[0], row[2], command],
    suite : row[1],
    priority : row[3].to_int(), # the longest first
    is_parallel : 'kernel_cpus=2' not in command, # another guest would stall one of its CPUs
    timeout : timeout,
    env : {'PATHD_TEST_TIMEOUT' : timeout.to_string()},
  )
endforeach
