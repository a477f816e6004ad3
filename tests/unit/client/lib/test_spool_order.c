/* test_spool_order.c - Tests which jobs follow a spooled job into the spool. */
#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <kathikon/groups.h>

#include "client/lib/spool/spool_order.h"
#include "tests/support/fake_server.h"
#include "tests/support/test.h"
#include "tests/unit/client/lib/handles.h"

static const struct kth_job_rules ordered = {.group = "g", .group_ordered = true};
static char path[sizeof "/tmp/kathikon-order-XXXXXX"];
static struct fake_server *node;
static struct kth_client *handle;

static void full_script(struct fake_server *, const struct fake_request *, uint32_t,
                        struct fake_reply *reply)
{
    reply->action = FAKE_ERROR;
    reply->error = (struct wire_error){.status = KTH_ERR_MEMORY, .text = slice_text("full")};
}

static void client_open(fake_script *script)
{
    node = fake_server_start(script, nullptr);
    handle = client_of(node->address, 0);
    assert_int_equal(kth_client_set_spool(handle, path), KTH_OK);
}

static void client_close(void)
{
    kth_client_close(handle, 0);
    fake_server_stop(node);
    fake_server_free(node);
}

static struct kth_new_job job_in(const char *queue, const struct kth_id *dependency)
{
    struct kth_new_job job = job_of("1");
    job.queue = queue;
    job.after = dependency;
    job.after_count = dependency != nullptr ? 1 : 0;
    return job;
}

static enum kth_status enqueue(const char *queue, const struct kth_job_rules *rules,
                               const struct kth_id *dependency)
{
    struct kth_new_job job = job_in(queue, dependency);
    return kth_enqueue_with(handle, &job, rules);
}

/* Spools @count ordered jobs without a queue, and opens another client for a node that has room.
 * Returns the last job's id. */
static struct kth_id begin(size_t count)
{
    struct kth_new_job job = {};
    (void)snprintf(path, sizeof path, "/tmp/kathikon-order-XXXXXX");
    assert_non_null(mkdtemp(path));
    client_open(full_script);
    for (size_t i = 0; i < count; i++) {
        job = job_in(nullptr, nullptr);
        assert_int_equal(kth_enqueue_with(handle, &job, &ordered), KTH_ERR_SPOOLED);
    }
    client_close();
    client_open(fake_good);
    return job.id;
}

/* Deletes the job files and leaves their markers, like the relay of 0.11.0. */
static void deliver(void)
{
    char pattern[sizeof path + sizeof "/*.jobs"];
    glob_t files;
    (void)snprintf(pattern, sizeof pattern, "%s/*.jobs", path);
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): no other thread calls glob() */
    assert_int_equal(glob(pattern, 0, nullptr, &files), 0);
    for (size_t i = 0; i < files.gl_pathc; i++) {
        assert_int_equal(unlink(files.gl_pathv[i]), 0);
    }
    globfree(&files);
}

static void end(void)
{
    deliver();
    assert_int_equal(enqueue(nullptr, &ordered, nullptr), KTH_OK);
    client_close();
    assert_int_equal(rmdir(path), 0);
}

TEST(only_ordered_jobs_of_the_same_queue_and_dependents_follow_a_spooled_job)
{
    const struct kth_id first = begin(1);
    const struct kth_id stored = {{1}};
    assert_int_equal(enqueue("default", &ordered, nullptr), KTH_ERR_SPOOLED);
    assert_int_equal(enqueue("other", nullptr, &first), KTH_ERR_SPOOLED);
    assert_int_equal(enqueue("other", &ordered, &stored), KTH_OK);
    assert_int_equal(enqueue("default", nullptr, nullptr), KTH_OK);
    struct kth_new_job member = job_in(nullptr, nullptr);
    member.batch = stored;
    assert_int_equal(kth_enqueue_with(handle, &member, &ordered), KTH_OK);
    end();
}

TEST(a_bulk_enqueue_spools_only_its_followers_and_the_jobs_that_follow_those)
{
    (void)begin(1);
    const struct kth_id second = {{2}};
    struct kth_new_job jobs[] = {job_in("a/b", nullptr), job_in(nullptr, nullptr),
                                 job_in("a/b", &second), job_in("a/b", nullptr),
                                 job_in("c", nullptr)};
    const struct kth_job_rules rules[] = {ordered, ordered, ordered, ordered, ordered};
    jobs[1].id = second;
    assert_int_equal(kth_enqueue_many_with(handle, jobs, rules, 5), KTH_OK);
    for (size_t i = 0; i < 5; i++) {
        assert_int_equal(jobs[i].status, i == 0 || i == 4 ? KTH_OK : KTH_ERR_SPOOLED);
    }
    deliver();
    assert_int_equal(enqueue("a/b", &ordered, nullptr), KTH_OK);
    client_close();
    client_open(full_script);
    assert_int_equal(enqueue(nullptr, nullptr, nullptr), KTH_ERR_SPOOLED);
    client_close();
    client_open(fake_good);
    end();
}

TEST(a_check_reads_a_bounded_number_of_files_and_markers)
{
    const struct kth_id stored = {{1}};
    (void)begin(SPOOL_SCAN_FILES + 1);
    assert_int_equal(enqueue("other", &ordered, nullptr), KTH_OK);
    assert_int_equal(enqueue("other", nullptr, &stored), KTH_ERR_SPOOLED);
    deliver();
    assert_int_equal(enqueue(nullptr, &ordered, nullptr), KTH_ERR_SPOOLED);
    end();
}
