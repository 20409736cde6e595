// SPDX-License-Identifier: LGPL-2.1-or-later
// The global object of Cockpit's base1/cockpit.js, which has no type declarations.
declare const cockpit: any;
