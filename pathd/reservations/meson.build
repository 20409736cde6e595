# SPDX-License-Identifier: LGPL-2.1-or-later
# Persistent reservations, fencing, SCSI-2 translation and SCSI pass-through.
reservations_lib = static_library(
  'reservations',
  files(
    'caller-key.c',
    'cluster-conditions.c',
    'cluster-disks.c',
    'cluster-store.c',
    'cluster.c',
    'cluster-settings.c',
    'cluster-view.c',
    'fence-views.c',
    'map-users.c',
    'reconcile.c',
    'reservation-command.c',
    'reservation-fences.c',
    'reservation-run.c',
    'reservation-scsi2.c',
    'reservation-view.c',
    'reservation.c',
    'scsi.c',
    'unmapped-luns.c',
  ),
  include_directories : daemon_includes,
  dependencies : manager_needs,
  gnu_symbol_visibility : 'hidden',
)
