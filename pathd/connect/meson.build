# SPDX-License-Identifier: LGPL-2.1-or-later
# One login or discovery over the network, with login throttling, IPsec and the iSNS transport.
connect_lib = static_library(
  'connect',
  files(
    'admission.c',
    'barrier.c',
    'discovery.c',
    'isns-run.c',
    'isns-scn-listener.c',
    'login-driver.c',
    'login-iser.c',
    'login-log.c',
    'login-pdus.c',
    'mtu-probe.c',
    'sharing-check.c',
    'ipsec/charon.c',
    'ipsec/keys.c',
    'ipsec/portal.c',
    'ipsec/vici.c',
  ),
  include_directories : daemon_includes,
  dependencies : manager_needs,
  gnu_symbol_visibility : 'hidden',
)
