/* test_worker_watchdog.c - Tests a worker's watchdog process: the crash report when the worker
 * dies, and cleanup after a normal exit. The environment is empty, so the watchdog must get the
 * cluster's address and the credentials from the worker. */
#include <dirent.h>
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <kathikon/users.h>
#include <kathikon/worker.h>

#include "tests/integration/harness/process.h"
#include "tests/integration/harness/tls_node.h"
#include "tests/support/test.h"

#define LEASE_MS 3600000u /* nothing here waits for its end */

static struct tls_node node;
static struct kth_client *client;
static char token[KTH_TOKEN_SIZE];
static char mark[64]; /* in the environment of all that this test starts */

static void set_user(const char *name, const char *rights, const char *its_token)
{
    struct kth_user_change change;
    kth_user_change_init(&change);
    change.rights = rights;
    change.token = its_token;
    assert_int_equal(kth_user_set(client, name, &change, NULL), KTH_OK);
}

static int setup(void **state)
{
    (void)state;
    tls_node_start(&node);
    client = tls_node_client(&node);
    assert_int_equal(kth_token_new(token), KTH_OK);
    set_user("admin", "cluster", token);
    kth_client_close(client, 0); /* An open connection keeps its identity. */
    client = tls_node_client(&node);
    assert_int_equal(kth_client_set_token(client, token), KTH_OK);
    set_user("anonymous", "none", NULL);
    programs_into_path();
    (void)snprintf(mark, sizeof mark, "KTH_TEST_KEEPER=%d", (int)getpid());
    return putenv(mark);
}

static int teardown(void **state)
{
    (void)state;
    kth_client_close(client, 1000);
    tls_node_stop(&node);
    return 0;
}

/* ---- Keepers ---- */

/* Reads a file of process @pid. */
static size_t read_proc(const char *pid, const char *name, char *text, size_t size)
{
    char path[300];
    (void)snprintf(path, sizeof path, "/proc/%s/%s", pid, name);
    FILE *file = fopen(path, "re");
    size_t used = file == NULL ? 0 : fread(text, 1, size, file);
    if (file != NULL) (void)fclose(file);
    return used;
}

static unsigned count_entries(const char *path)
{
    unsigned count = 0;
    DIR *folder = opendir(path);
    while (folder != NULL && readdir(folder) != NULL) {
        count++;
    }
    if (folder != NULL) (void)closedir(folder);
    return count < 2 ? 0 : count - 2; /* . and .. */
}

/* The keeper that this test has now; 0: there is none. The process that has started it leads their session. */
static pid_t find_keeper(void)
{
    static char environment[1 << 17];
    char name[16];
    pid_t found = 0;
    DIR *proc = opendir("/proc");
    assert_non_null(proc);
    for (const struct dirent *entry = readdir(proc); entry != NULL; entry = readdir(proc)) {
        pid_t pid = (pid_t)strtol(entry->d_name, NULL, 10);
        if (pid == 0 || getsid(pid) == pid) continue;
        if (read_proc(entry->d_name, "comm", name, sizeof name) != 11) continue;
        if (memcmp(name, "job-keeper\n", 11) != 0) continue;
        size_t size = read_proc(entry->d_name, "environ", environment, sizeof environment);
        if (memmem(environment, size, mark, strlen(mark) + 1) == NULL) continue;
        found = pid; /* A later match is LeakSanitizer's helper process, which has the same name. */
        break;
    }
    (void)closedir(proc);
    return found;
}

static pid_t wait_keeper(void)
{
    pid_t pid;
    PROCESS_WAIT(20000, (pid = find_keeper()) != 0, "the worker has no keeper");
    return pid;
}

static void wait_no_keeper(void)
{
    PROCESS_WAIT(20000, find_keeper() == 0, "the keeper outlives its worker");
}

/* ---- Jobs and workers ---- */

static struct kth_id enqueue(const char *worker)
{
    struct kth_new_job job;
    kth_new_job_init(&job);
    job.worker = worker;
    job.lease_ms = LEASE_MS;
    assert_int_equal(kth_enqueue(client, &job), KTH_OK);
    return job.id;
}

static struct kth_job *get(const struct kth_id *id)
{
    struct kth_job *job = NULL;
    assert_int_equal(kth_get(client, id, &job), KTH_OK);
    return job;
}

/* Works until @jobs are done, one after the other. */
static void work(kth_handler *handler, uint64_t jobs)
{
    struct kth_worker_options options;
    struct kth_worker *worker = NULL;
    kth_worker_options_init(&options);
    options.nodes = kth_testing_node_address(node.node);
    options.tls_ca = node.ca;
    options.concurrency = 1;
    PROCESS_CHECK(kth_worker_open(&options, &worker, NULL) == KTH_OK);
    PROCESS_CHECK(kth_worker_set_token(worker, token) == KTH_OK);
    PROCESS_CHECK(kth_worker_handle(worker, "w", handler, NULL, 0) == KTH_OK);
    kth_worker_end_after(worker, jobs, 0);
    PROCESS_CHECK(kth_worker_run(worker) == KTH_OK);
    kth_worker_close(worker);
}

static void assert_completed(const struct kth_id *id)
{
    struct kth_job *job = get(id);
    assert_int_equal(job->state, KTH_JOB_COMPLETED);
    assert_int_equal(job->attempts, 1);
    kth_job_free(job);
}

/* ---- It dies ---- */

static void die(struct kth_task *task, void *data)
{
    (void)task;
    (void)data;
    (void)raise(SIGKILL);
}

TEST(jobs_of_a_program_that_died_fail_at_once_and_its_session_ends)
{
    static const char reason[] = "the worker's process ended";
    struct kth_session_list *sessions = NULL;
    struct kth_id id = enqueue("w");
    uint64_t until_ms = now_ms() + scaled_ms(30000);
    pid_t child = fork();
    if (child == 0) work(die, 1);
    assert_int_equal(waitpid(child, NULL, 0), child);
    struct kth_job *job = get(&id);
    while (job->state == KTH_JOB_EXECUTING && now_ms() < until_ms) {
        kth_job_free(job);
        pause_ms(10);
        job = get(&id);
    }
    assert_int_equal(job->state, KTH_JOB_RETRYABLE);
    assert_int_equal(job->error_count, 1);
    assert_int_equal(job->errors[0].reason.size, strlen(reason));
    assert_memory_equal(job->errors[0].reason.data, reason, strlen(reason));
    kth_job_free(job);
    wait_no_keeper();
    assert_int_equal(kth_sessions(client, 10, NULL, &sessions), KTH_OK);
    assert_int_equal(sessions->count, 0);
    kth_session_list_free(sessions);
    assert_int_equal(kth_cancel(client, &id, false, NULL), KTH_OK);
}

/* ---- It does not ---- */

static void look_at_keeper(struct kth_task *task, void *data)
{
    char path[64];
    (void)task;
    (void)data;
    (void)snprintf(path, sizeof path, "/proc/%d/fd", (int)wait_keeper());
    /* The standard ones, and one for the program's end. */
    if (count_entries(path) > 4) process_fail("the keeper has descriptors of its program");
}

/* The node is a child of this process, and lives. */
static void assert_no_zombie(void)
{
    assert_int_equal(waitpid(-1, NULL, WNOHANG), 0);
}

TEST(a_worker_that_ends_leaves_neither_a_process_nor_a_zombie)
{
    int ends[2];
    assert_int_equal(pipe(ends), 0); /* that a child would inherit */
    struct kth_id id = enqueue("w");
    work(look_at_keeper, 1);
    wait_no_keeper();
    assert_no_zombie();
    assert_completed(&id);
    (void)close(ends[0]);
    (void)close(ends[1]);
}

TEST(nor_does_it_in_a_program_that_gets_all_orphans)
{
    assert_int_equal(prctl(PR_SET_CHILD_SUBREAPER, 1), 0); /* as the first process of a container */
    struct kth_id id = enqueue("w");
    work(look_at_keeper, 1);
    assert_int_equal(find_keeper(), 0);
    assert_no_zombie();
    assert_completed(&id);
    assert_int_equal(prctl(PR_SET_CHILD_SUBREAPER, 0), 0);
}

static void kill_keeper(struct kth_task *task, void *data)
{
    static bool killed;
    (void)task;
    (void)data;
    if (!killed) (void)kill(wait_keeper(), SIGKILL);
    killed = true;
}

TEST(a_worker_goes_on_when_its_keeper_has_died)
{
    struct kth_id ids[] = {enqueue("w"), enqueue("w"), enqueue("w")};
    work(kill_keeper, 3);
    wait_no_keeper();
    for (unsigned i = 0; i < 3; i++) {
        assert_completed(&ids[i]);
    }
    assert_no_zombie();
}

static void see_no_keeper(struct kth_task *task, void *data)
{
    (void)task;
    (void)data;
    if (find_keeper() != 0) process_fail("there is a keeper, but no tool");
}

TEST(a_program_without_the_tool_in_its_path_works_alone)
{
    char *path = strdup(getenv("PATH"));
    assert_non_null(path);
    assert_int_equal(setenv("PATH", "/nowhere", 1), 0);
    struct kth_id id = enqueue("w");
    work(see_no_keeper, 1);
    assert_int_equal(find_keeper(), 0);
    assert_no_zombie();
    assert_completed(&id);
    assert_int_equal(setenv("PATH", path, 1), 0);
    free(path);
}

ALL_TESTS_WITH(setup, teardown)
