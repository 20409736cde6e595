# SPDX-License-Identifier: LGPL-2.1-or-later
# Installs a minimal systemctl replacement for `pathctl import` and `pathctl import --revert`, and provides the
# functions `runs PROGRAM` and `log_on_failure`. Source this file after lib.sh.

mkdir -p /usr/libexec /etc/pathd
ln -sf "$PATHD_SOURCE/tools/compat/changeover/pathd-changeover" /usr/libexec/
ln -sf "$scenario_build/pathd/pathd" /usr/sbin/
cat >/usr/bin/systemctl <<SCRIPT
#!/bin/bash
echo "systemctl \$*" >>$work/systemctl.log
end() { pkill -x "\$1" && while pgrep -x "\$1" >/dev/null; do sleep 0.1; done; return 0; }
start() { # SERVICE
	! pgrep -x "\${1%.service}" >/dev/null || return 0
	case \$1 in
	iscsid.service) setsid iscsid -f >>$work/iscsid.log 2>&1 </dev/null &
		until grep -q ISCSIADM_ABSTRACT /proc/net/unix; do sleep 0.1; done ;;
	multipathd.service) setsid multipathd -d -s >>$work/multipathd.log 2>&1 </dev/null &
		until multipathd show daemon >/dev/null 2>&1; do sleep 0.1; done ;;
	pathd.service) setsid ${pathd_wrapper[*]:-} /usr/sbin/pathd --plane kernel >>$work/pathd.log 2>&1 </dev/null &
		echo \$! >$work/service.pid
		until $scenario_build/tools/pathctl status >/dev/null 2>&1; do sleep 0.1; done ;;
	esac
}
case "\$*" in
"mask --now "* | "disable --now "*) for unit in "\${@:3}"; do [[ \$unit == *.socket ]] || end "\${unit%.service}"; done ;;
"stop "*) for unit in "\${@:2}"; do end "\${unit%.service}"; done ;;
"is-active "*) pgrep -x "\${3%.service}" >/dev/null ;;
"start "*) start "\$2" ;;
"restart "*) end "\${2%.service}"; start "\$2" ;;
esac
SCRIPT
chmod +x /usr/bin/systemctl
runs() { pgrep -x "$1" >/dev/null; }
log_on_failure() {
	[ -z "${scenario_failed:-}" ] || { cat "$work/systemctl.log"; ctl events --past; ctl session list; ctl path list
		dmsetup table; dmsetup status; multipath -ll; tail -n 30 "$work/multipathd.log"; tail -n 20 "$work/iscsid.log"; } >&2 2>&1
}
# Starts iscsid and multipathd with their udev rules, whatever $PEER is. Reads multipath.conf from standard input.
start_originals() {
	rm -f /etc/udev/rules.d/*{multipath,mpath,iscsi}*.rules
	udevadm control --reload
	PEER=debian start_iscsid </dev/null && start_multipathd -
}
# Does what the package pathd-compat does, and starts its multipathd. iscsiadm stays if iscsid is running.
install_compat() {
	local name
	mkdir -p /etc/pathd/conf.d
	cp "$PATHD_SOURCE"/packaging/{00-compat,compat}.conf /etc/pathd/conf.d/
	for name in iscsiadm multipath multipathd; do
		[ $name != iscsiadm ] || ! runs iscsid || continue
		mv "/usr/sbin/$name"{,.original} && ln -s "$scenario_build/tools/$name" /usr/sbin/
	done
	ln -sf "$scenario_build/tools/pathctl" /usr/bin/
	ctl reload && systemctl start multipathd.service
}
