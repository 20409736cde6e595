/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* pathd's main program: startup, main event loop, configuration reload and shutdown. */
#include <errno.h>
#include <malloc.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <systemd/sd-event.h>
#include <unistd.h>

#include "base/array.h"
#include "base/cleanup.h"
#include "base/fault.h"

#include "pathd/cause.h"
#include "pathd/conflict.h"
#include "pathd/plane.h"
#include "pathd/wwids-file.h"

#include "control/control.h"
#include "early.h"
#include "excluded-maps.h"
#include "maps/identity/identity.h"
#include "util/log.h"
#include "manager/manager.h"
#include "util/memory.h"
#include "util/notify.h"
#include "util/own-directory.h"
#include "options.h"
#include "run-lock.h"
#include "socket-groups.h"
#include "realtime.h"
#include "config/config.h"
#include "host/bindings.h"
#include "host/corosync.h"
#include "host/host-name.h"
#include "host/machine.h"
#include "util/pool.h"
#include "util/run-state.h"
#include "util/shortage.h"
#include "util/timer.h"
#include "config/secrets.h"
#include "store/store.h"
#include "host/system-maps.h"
#include "config/config-objects.h"

#define POOL_THREADS 3
#define MMAP_THRESHOLD_BYTES (32 * 1024)
#define TRIM_THRESHOLD_BYTES (1024 * 1024) /* keeps the memory of one batch of path checks */
#define POOL_END_WAIT_MS 2000
#define EXIT_SKIPPED_LINES 3 /* --check-config has failed, but the daemon would start */
#define EXIT_REFUSED 4       /* RestartPreventExitStatus= of the systemd units */

/** The objects that exist for the daemon's whole lifetime, in creation order. */
struct daemon {
	struct options options;
	struct config *config;
	struct fault secret_error; /* of a secret file at startup; code 0: none */
	char plane_reason[200];
	char boot_maps_file[OPTIONS_PATH_SIZE];
	bool after_early;
	char history_file[CONFIG_PATH_MAX + 16];
	struct system_maps system_maps;
	int lock_fd;
	sd_event *event;
	struct pool *pool;
	struct store *store;
	struct secret_key *secret_key;
	struct run_state *run_state;
	struct manager *manager;
	struct control *control;
	struct socket_groups socket_groups;
	struct notify notify;
	bool clean_shutdown; /* the main loop ran and exited without an error */
};

static void daemon_cleanup(struct daemon *daemon)
{
	pool_drain(daemon->pool); /* the completions still need the manager */
	daemon->socket_groups.manager = NULL;
	control_close(take(daemon->control));
	manager_close(daemon->manager);
	run_state_close(daemon->run_state);
	pool_free(daemon->pool, POOL_END_WAIT_MS);
	if (daemon->clean_shutdown && !daemon->options.early)
		store_backup_at_exit(daemon->store);
	store_close(daemon->store);
	secret_key_free(daemon->secret_key);
	sd_event_unref(daemon->event);
	closep(&daemon->lock_fd);
	config_free(daemon->config);
}

/* A thousand sessions need more descriptors than the usual soft limit. */
static void raise_descriptor_limit(void)
{
	struct rlimit limit;

	if (getrlimit(RLIMIT_NOFILE, &limit) == 0 && limit.rlim_cur < limit.rlim_max) {
		limit.rlim_cur = limit.rlim_max;
		setrlimit(RLIMIT_NOFILE, &limit);
	}
}

static const struct plane_ops *report_plane(struct daemon *daemon, const struct plane_ops *plane,
					    const char *reason, const char *missing)
{
	snprintf(daemon->plane_reason, sizeof(daemon->plane_reason), "%s%s", reason, missing);
	log_line(LOG_LEVEL_INFO, "%s plane: %s", plane->name, daemon->plane_reason);
	return plane;
}

static const struct plane_ops *choose_plane(struct daemon *daemon, struct fault *fault)
{
	const enum config_plane plane = daemon->config->daemon.plane;
	const char *missing;

	if (plane == CONFIG_PLANE_ENGINE)
		return report_plane(daemon, &plane_engine, "as configured", "");
	missing = plane_kernel_missing();
	if (plane == CONFIG_PLANE_KERNEL && missing) {
		fault_set(fault, -EOPNOTSUPP,
			  "cannot use plane=kernel: %s; plane=engine works without it, but exports "
			  "maps over NBD",
			  missing);
		return NULL;
	}
	if (daemon->options.early)
		return report_plane(daemon, &plane_kernel,
				    "early-boot instance, until pathd.service takes over; ",
				    "settings changed now are not saved");
	if (plane == CONFIG_PLANE_KERNEL)
		return report_plane(daemon, &plane_kernel, "as configured", "");
	if (missing)
		return report_plane(daemon, &plane_engine, "chosen because ", missing);
	return report_plane(daemon, &plane_kernel, "chosen because the kernel supports it", "");
}

static void check_conflicts(bool coexist_with_multipathd, struct fault found[MANAGER_CONFLICTS_MAX])
{
	static_assert(MANAGER_CONFLICTS_MAX == CONFLICT_SERVICES,
		      "one array element for each conflicting service");
	conflict_check_services("", coexist_with_multipathd, found);
}

static int on_exit_signal(sd_event_source *source, const struct signalfd_siginfo *info, void *owner)
{
	return sd_event_exit(sd_event_source_get_event(source), 0);
}

/* ---- configuration reload ---- */

/**
 * A reload in progress. The files may be on a hung disk, so a pool thread reads them, and may never
 * return.
 */
struct reload {
	struct pool_job job;
	struct daemon *daemon;
	struct options options;
	struct config *config;
	struct fault fault;
	bool is_preview;
	control_reloaded_fn done;
	void *waiter;
};

static void run_reload(struct pool_job *job)
{
	struct reload *reload = container_of(job, struct reload, job);

	if (options_load_config(&reload->options, &reload->config, &reload->fault) == 0 &&
	    config_check(reload->config, &reload->fault) == 0 && reload->config->config_objects)
		config_objects_read_secrets(reload->config->config_objects,
					    reload->daemon->secret_key,
					    reload->config->chap.exceptions, &reload->fault);
}

static void apply_config(struct daemon *daemon, struct config *config)
{
	daemon->config = config;
	log_start((enum log_level)config->daemon.log_level);
	manager_reconfigure(daemon->manager, config);
	control_reconfigure(daemon->control, config);
	manager_on_config(daemon->manager, NULL, "");
}

/* Apply the new configuration. If any file has an error, nothing changes. */
static void on_config_read(struct pool_job *job)
{
	cleanup(freep) struct reload *reload = container_of(job, struct reload, job);
	cleanup(config_freep) struct config *unused = reload->config;
	struct daemon *daemon = reload->daemon;
	struct control_reloaded outcome;

	if (!daemon->control) /* the daemon is shutting down */
		return;
	if (reload->fault.code < 0) {
		reload->fault.cause = CAUSE_BAD_CONFIGURATION;
		if (!reload->is_preview)
			manager_on_config(daemon->manager, &reload->fault,
					  "pathd keeps the previous configuration");
		reload->done(reload->waiter, NULL, &reload->fault);
		return;
	}
	outcome = (struct control_reloaded){
		.needs_restart = config_keep_fixed(daemon->config, reload->config),
		.old = daemon->config,
		.loaded = reload->config,
		.is_preview = reload->is_preview,
	};
	if (!reload->is_preview) {
		unused = daemon->config;
		apply_config(daemon, reload->config);
	}
	reload->done(reload->waiter, &outcome, NULL);
}

static void start_reload(void *owner, bool is_preview, control_reloaded_fn done, void *waiter)
{
	struct daemon *daemon = owner;
	struct reload *reload = memory_new(sizeof(*reload));

	reload->daemon = daemon;
	reload->options = daemon->options;
	reload->is_preview = is_preview;
	reload->done = done;
	reload->waiter = waiter;
	reload->job = (struct pool_job){
		.run = run_reload,
		.done = on_config_read,
		.queue = POOL_QUEUE_FILES,
	};
	pool_submit(daemon->pool, &reload->job);
}

/* A reload by SIGHUP has no client to reply to, so log its results. */
static void log_change(void *owner, const struct manager_part *part)
{
	if (part->fault)
		log_line(LOG_LEVEL_WARNING, "reload: %s: %s", part->object, part->fault->text);
	else
		log_line(part->warning ? LOG_LEVEL_WARNING : LOG_LEVEL_INFO, "reload: %s: %s",
			 part->object, part->detail ? part->detail : "done");
}

static void on_reloaded(void *waiter, const struct control_reloaded *outcome,
			const struct fault *fault)
{
	const struct manager_reply reply = { .part = log_change };
	struct daemon *daemon = waiter;

	if (!fault && outcome->needs_restart)
		log_line(LOG_LEVEL_WARNING, "reload: restart pathd to apply the change to %s",
			 outcome->needs_restart);
	else if (!fault)
		log_line(LOG_LEVEL_INFO, "configuration reloaded");
	if (!fault)
		manager_apply_config(daemon->manager, outcome->old, &reply);
	notify_state(&daemon->notify, "READY=1");
}

static int on_reload_signal(sd_event_source *source, const struct signalfd_siginfo *info,
			    void *owner)
{
	struct daemon *daemon = owner;

	notify_state(&daemon->notify, "RELOADING=1");
	start_reload(daemon, false, on_reloaded, daemon);
	return 0;
}

static int watch_signals(struct daemon *daemon, struct fault *fault)
{
	sigset_t signals;
	int result;

	sigemptyset(&signals);
	sigaddset(&signals, SIGTERM);
	sigaddset(&signals, SIGINT);
	sigaddset(&signals, SIGHUP);
	/* Block them before starting any thread, so that all threads inherit the mask. */
	pthread_sigmask(SIG_BLOCK, &signals, NULL);
	signal(SIGPIPE, SIG_IGN);
	result = sd_event_add_signal(daemon->event, NULL, SIGTERM, on_exit_signal, daemon);
	if (result >= 0)
		result = sd_event_add_signal(daemon->event, NULL, SIGINT, on_exit_signal, daemon);
	if (result >= 0)
		result = sd_event_add_signal(daemon->event, NULL, SIGHUP, on_reload_signal, daemon);
	if (result < 0)
		return fault_set(fault, result, "cannot set up signal handling: %s",
				 strerror(-result));
	return 0;
}

/*
 * A missing secret file must not prevent startup, because it may become available later. The
 * affected logins continue with their stored settings.
 */
static void read_declared_secrets(struct daemon *daemon)
{
	struct config *config = daemon->config;

	if (config->config_objects)
		config_objects_read_secrets(config->config_objects, daemon->secret_key,
					    config->chap.exceptions, &daemon->secret_error);
}

static int lock_run_dir(struct daemon *daemon, enum run_lock_role role, struct fault *fault)
{
	daemon->lock_fd = run_lock_take(daemon->config->daemon.run_dir, role, fault);
	return daemon->lock_fd < 0 ? fault->code : 0;
}

static int open_state(struct daemon *daemon, struct fault *fault)
{
	const char *state_dir = daemon->config->daemon.state_dir;

	if (own_directory_check(state_dir, fault) < 0 ||
	    (daemon->options.early ? early_open_store : store_open)(state_dir, &daemon->store,
								    fault) < 0)
		return fault->code;
	return secret_key_open(state_dir, &daemon->secret_key, fault);
}

/*
 * Stop the early-boot instance as late as possible. This daemon may fail to start, or may need the
 * early disks in order to start.
 */
static int take_over(struct daemon *daemon, struct fault *fault)
{
	struct fault import_error = { 0 };

	if (open_state(daemon, fault) < 0 || lock_run_dir(daemon, RUN_LOCK_SUCCESSOR, fault) < 0)
		return fault->code;
	daemon->after_early = true;
	/* Continue on error, for example with a full disk: the sessions still need a daemon. */
	if (early_import_state(daemon->config->daemon.run_dir, daemon->store, daemon->secret_key,
			       &import_error) < 0)
		log_line(LOG_LEVEL_ERROR,
			 "cannot import the logins of the early-boot instance: %s; failed "
			 "sessions may not reconnect until pathd is restarted",
			 import_error.text);
	return 0;
}

static int open_directories(struct daemon *daemon, const struct plane_ops *plane,
			    struct fault *fault)
{
	const char *run_dir = daemon->config->daemon.run_dir;
	const bool early = daemon->options.early;

	if (!early && early_has_state(run_dir) && (plane == &plane_kernel || !early_is_needed()))
		return take_over(daemon, fault);
	if (lock_run_dir(daemon, early ? RUN_LOCK_EARLY : RUN_LOCK_PLAIN, fault) < 0)
		return fault->code;
	return open_state(daemon, fault);
}

/* The logouts that precede a change of the data plane must not outlast it. */
static int open_run_state(struct daemon *daemon, const struct plane_ops *plane, struct fault *fault)
{
	char boot_id[DSM_RESERVATION_BOOT_SIZE] = "", scope[80];

	if (daemon->options.early) /* its sessions and logins have other numbers */
		return 0;
	machine_read_boot(boot_id, sizeof(boot_id));
	snprintf(scope, sizeof(scope), "%s %s", boot_id, plane->name);
	return run_state_open(daemon->event, daemon->config->daemon.run_dir, scope,
			      &daemon->run_state, fault);
}

static void find_system_maps(struct daemon *daemon)
{
	const char *const dirs[] = { "/", "/usr", daemon->config->daemon.state_dir };

	for (size_t i = 0; i < ARRAY_SIZE(dirs); i++)
		system_maps_add("", dirs[i], &daemon->system_maps);
}

static void report_config(struct daemon *daemon)
{
	const struct config *config = daemon->config;

	if (daemon->secret_error.code < 0)
		manager_on_config(daemon->manager, &daemon->secret_error,
				  "pathd uses the stored settings");
	if (config->skipped_count == 0)
		return;
	manager_on_config(daemon->manager, &config->skipped[0],
			  config->skipped_count == 1
				  ? "pathd has skipped it"
				  : "pathd has skipped it and other invalid lines");
	for (size_t i = 1; i < config->skipped_count; i++)
		log_line(LOG_LEVEL_WARNING, "skipped: %s", config->skipped[i].text);
}

/* The state directory of the early-boot instance does not outlast it. */
static const char *history_file(struct daemon *daemon)
{
	snprintf(daemon->history_file, sizeof(daemon->history_file), "%s/history",
		 daemon->config->daemon.state_dir);
	return daemon->options.early ? NULL : daemon->history_file;
}

static int daemon_start(struct daemon *daemon, struct fault *fault)
{
	const struct plane_ops *plane;
	int result;

	plane = choose_plane(daemon, fault);
	if (!plane)
		return fault->code;
	raise_descriptor_limit();
	if (shortage_open(fault) < 0)
		return fault->code;
	if (plane == &plane_kernel) {
		realtime_enable();
		find_system_maps(daemon);
	}
	result = sd_event_default(&daemon->event);
	if (result < 0)
		return fault_set(fault, result, "cannot create the event loop: %s",
				 strerror(-result));
	if (watch_signals(daemon, fault) < 0 ||
	    pool_new(daemon->event, POOL_THREADS, POOL_WITH_STORE, &daemon->pool, fault) < 0 ||
	    open_directories(daemon, plane, fault) < 0 || open_run_state(daemon, plane, fault) < 0)
		return fault->code;
	store_attach(daemon->store, daemon->pool);
	read_declared_secrets(daemon);

	const struct manager_setup setup = {
		.event = daemon->event,
		.plane_ops = plane,
		.plane_reason = daemon->plane_reason,
		.config = daemon->config,
		.store = daemon->store,
		.secret_key = daemon->secret_key,
		.pool = daemon->pool,
		.run_state = daemon->run_state,
		.initiator_name_file = HOST_NAME_FILE,
		.sysfs_root = "",
		.wwids_file = WWIDS_FILE_DIR "/" WWIDS_FILE_NAME,
		.bindings_file = BINDINGS_FILE,
		.boot_maps_file = options_boot_maps_file(&daemon->options, daemon->boot_maps_file),
		.history_file = history_file(daemon),
		.system_maps = &daemon->system_maps,
		.early = daemon->options.early,
		.after_early = daemon->after_early,
		.read_cluster_ids = corosync_read_ids,
		.read_cluster_nodes = corosync_read_nodes,
		.check_conflicts = daemon->options.early ? NULL : check_conflicts,
	};

	if (manager_open(&setup, &daemon->manager, fault) < 0 ||
	    control_open(daemon->event, daemon->manager, daemon->config, &daemon->control, fault) <
		    0)
		return fault->code;
	report_config(daemon);
	control_on_reload(daemon->control, start_reload, daemon);
	daemon->socket_groups = (struct socket_groups){ daemon->manager, daemon->control };
	return socket_groups_apply(&daemon->socket_groups, daemon->pool, daemon->config, fault);
}

/* Run the main event loop until SIGTERM or SIGINT. */
static int run_loop(struct daemon *daemon)
{
	int result = 0;

	while (result >= 0 && sd_event_get_state(daemon->event) != SD_EVENT_FINISHED) {
		run_state_touch(daemon->run_state);
		result = sd_event_run(daemon->event, notify_tick(&daemon->notify));
	}
	return result;
}

static void log_restore_hint(const struct config *config)
{
	char hint[200];

	store_restore_hint(config->daemon.state_dir, hint, sizeof(hint));
	log_line(LOG_LEVEL_ERROR, "%s", hint);
}

/* Returns whether every start would fail in the same way until the administrator acts. */
static bool is_refusal(const struct fault *fault)
{
	return fault->cause == CAUSE_BAD_CONFIGURATION || fault->code == -EUCLEAN ||
	       fault->code == -EOPNOTSUPP;
}

static int run(const struct options *options)
{
	struct daemon daemon = { .options = *options, .lock_fd = -1 };
	struct fault fault = { 0 };
	int result;

	if (options_load_config(options, &daemon.config, &fault) < 0) {
		fprintf(stderr, "pathd: %s\n", fault.text);
		return EXIT_REFUSED;
	}
	log_start((enum log_level)daemon.config->daemon.log_level);
	if (daemon_start(&daemon, &fault) < 0) {
		log_line(LOG_LEVEL_ERROR, "%s", fault.text);
		/* Only for a corrupt database or row. The backup does not include secret.key. */
		if (fault.code == -EUCLEAN && (!daemon.store || daemon.secret_key))
			log_restore_hint(daemon.config);
		daemon_cleanup(&daemon);
		return is_refusal(&fault) ? EXIT_REFUSED : EXIT_FAILURE;
	}
	log_line(LOG_LEVEL_INFO, "pathd " PATHD_VERSION " is ready in %s",
		 daemon.config->daemon.run_dir);
	notify_start(&daemon.notify);
	notify_state(&daemon.notify, "READY=1");
	result = run_loop(&daemon);
	daemon.clean_shutdown = result >= 0;
	notify_state(&daemon.notify, "STOPPING=1");
	daemon_cleanup(&daemon);
	return result < 0 ? EXIT_FAILURE : EXIT_SUCCESS;
}

/* Only the kernel data plane is certain to run as root. The engine may have its own user. */
static int check_directories(const struct config *config, struct fault *fault)
{
	if (config->daemon.plane != CONFIG_PLANE_KERNEL)
		return 0;
	if (own_directory_check(config->daemon.run_dir, fault) < 0)
		return fault->code;
	return own_directory_check(config->daemon.state_dir, fault);
}

static int check_config(const struct options *options)
{
	cleanup(config_freep) struct config *config = NULL;
	struct fault fault = { 0 };

	if (options_load_config(options, &config, &fault) < 0 ||
	    check_directories(config, &fault) < 0 ||
	    store_check_version(config->daemon.state_dir, &fault) < 0) {
		fprintf(stderr, "pathd: %s\n", fault.text);
		return EXIT_FAILURE;
	}
	for (size_t i = 0; i < config->skipped_count; i++)
		fprintf(stderr, "pathd: %s\n", config->skipped[i].text);
	excluded_maps_print(config, stderr);
	return config->skipped_count > 0 ? EXIT_SKIPPED_LINES : EXIT_SUCCESS;
}

static int check_secret(const struct options *options)
{
	cleanup(config_freep) struct config *config = NULL;
	struct fault fault = { 0 };
	struct secret secret;

	if (options_load_config(options, &config, &fault) == 0 &&
	    secret_read_fd(STDIN_FILENO, config->chap.exceptions, &secret, &fault) == 0) {
		secret_wipe(&secret);
		return EXIT_SUCCESS;
	}
	fprintf(stderr, "pathd: %s%s\n", config ? "the secret " : "", fault.text);
	return EXIT_FAILURE;
}

static int restore_state(const struct options *options)
{
	cleanup(config_freep) struct config *config = NULL;
	cleanup(closep) int lock_fd = -1;
	struct fault fault = { 0 };

	if (options_load_config(options, &config, &fault) == 0)
		lock_fd = run_lock_take(config->daemon.run_dir, RUN_LOCK_PLAIN, &fault);
	if (lock_fd < 0 || own_directory_check(config->daemon.state_dir, &fault) < 0 ||
	    store_restore(config->daemon.state_dir, &fault) < 0) {
		fprintf(stderr, "pathd: %s\n", fault.text);
		return EXIT_FAILURE;
	}
	return EXIT_SUCCESS;
}

int main(int argc, char **argv)
{
	struct options options;
	struct fault fault = { 0 };
	int result = EXIT_FAILURE;

	/*
	 * Use mmap() for the large, short-lived buffers of logins, so that they do not fragment the
	 * heap.
	 */
	mallopt(M_MMAP_THRESHOLD, MMAP_THRESHOLD_BYTES);
	mallopt(M_TRIM_THRESHOLD, TRIM_THRESHOLD_BYTES);
	if (options_parse(argc, argv, &options, &fault) < 0) {
		fprintf(stderr,
			"pathd: %s\n"
			"hint: run `pathd --help` to list the options\n",
			fault.text);
		return 2;
	}
	switch (options.action) {
	case OPTIONS_HELP:
		options_print_help();
		return EXIT_SUCCESS;
	case OPTIONS_HELP_CONFIG:
		config_print_help(stdout);
		return EXIT_SUCCESS;
	case OPTIONS_VERSION:
		printf("pathd " PATHD_VERSION "\n");
		return EXIT_SUCCESS;
	case OPTIONS_CHECK_CONFIG:
		return check_config(&options);
	case OPTIONS_CHECK_SECRET:
		return check_secret(&options);
	case OPTIONS_RESTORE_STATE:
		return restore_state(&options);
	case OPTIONS_RUN:
		result = run(&options);
		log_stop();
		break;
	}
	return result;
}
