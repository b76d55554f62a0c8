# shellcheck shell=bash
# The machines of the manual are folders in $WORK, named after their addresses. The first functions stand in for what
# needs root, systemd or a network. The others bring about the situations that pages describe.

unset "${!DRIFTLESS_@}"

sudo() {
	if [[ $1 == -u ]]; then shift 2; fi
	"$@"
}
useradd() { :; }
chown() { :; }

scp() {
	local argument paths=()
	for argument; do
		if [[ $argument == *:* ]]; then argument=$WORK/${argument/://}; fi
		paths+=("$argument")
	done
	cp "${paths[@]}"
}

# It controls the server of the machine that is the working directory, by the command line in that machine's unit.
systemctl() {
	case $1 in
		start | enable)
			local line
			read -ra line < <(sed -n 's|^ExecStart=/usr/local/bin/||p' etc/systemd/system/driftless.service)
			"${line[@]}" >>log 2>&1 &
			echo $! >pid
			await curl "http://${PWD##*/}:7500/livez"
			;;
		stop | disable) end_server TERM ;;
		restart) end_server TERM && systemctl start ;;
		*) return 2 ;;
	esac
}

end_server() { kill -s "$1" "$(<pid)" && await has_ended "$(<pid)" && rm pid; }
has_ended() { ! grep -qs '^State:.[^Z]' /proc/"$1"/task/*/status; }

await() {
	local deadline=$((SECONDS + 90))
	until "$@" >/dev/null 2>&1; do
		if ((SECONDS > deadline)); then echo "waited in vain for: $*" && return 1; fi
		sleep 0.1
	done
}
status_has() { driftless cluster status | grep "$1"; }
await_status() { await status_has "$1"; }
# It waits until each server has put a file with so many rules in force, once or as often as given.
await_rules() { for host in 10.0.0.{1,2,3}; do await has_logged "$host" "in force.* rules=$1 " "${2:-1}" || return; done; }
has_logged() { (($(grep -c "$2" "$WORK/$1/log") >= $3)); }

start() { for host; do (cd "$WORK/$host" && systemctl start) || return; done; }
crash() { for host; do (cd "$WORK/$host" && end_server KILL) || return; done; }
lose() { crash "$@" && for host; do rm -r "$WORK/$host/var/lib/driftless"; done; }
restart_all() { for host in 10.0.0.{1,2,3}; do (cd "$WORK/$host" && systemctl restart) || return; done; }

set_rules() { for host in 10.0.0.{1,2,3}; do echo "$1" >"$WORK/$host/etc/driftless/access.txt"; done; }
# It ends the watch that will write to the file "changes", even if that never shows progress.
withdraw_rules_after_progress() { { await grep progress changes || true; set_rules ''; } & }

# It starts empty servers with the settings of the first.
set_up() {
	for host; do
		driftless certificates --server "$host"
		cp -r "certificates/servers/$host" "$WORK/$host/etc/driftless"
		for file in etc/driftless/{driftless.yaml,access.txt} etc/systemd/system/driftless.service; do
			sed "s/10.0.0.1/$host/g" "$WORK/10.0.0.1/$file" >"$WORK/$host/$file"
		done
	done
	start "$@"
}

# The library and its dependencies come from this machine instead of the network.
use_offline_modules() { export GOPROXY=off GOSUMDB=off GOWORK=off; }
go() {
	case "${GOPROXY-} $*" in
		'off get github.com/driftless-raft/driftless') command go mod edit -require "$2@v0.0.0" -replace "$2=$CHECKOUT" ;;
		'off mod tidy') command go mod tidy -e 2>/dev/null ;; # What only the dependencies' tests need may be missing.
		*) command go "$@" ;;
	esac
}

mkdir -p "$WORK"/{10.0.0.{1,2,3,4},10.0.1.{1,2,3}}/{etc/systemd/system,var/lib} /mnt/backups

stop_everything() {
	shopt -s nullglob
	for file in "$WORK"/*/pid; do crash "$(basename "${file%/pid}")" || true; done
	jobs -p | xargs kill -CONT || true # A page may have paused one.
	jobs -p | xargs kill || true
	wait
}
trap stop_everything EXIT
