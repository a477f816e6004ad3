/* test_public_jobs.c - Tests the conversion of the public structs to pending jobs. */
#include "client/lib/core/public_jobs.h"
#include "tests/support/test.h"

#define COUNT 999u

/* The conversion reuses one struct job_fields, and its buffer of options grows many times. */
TEST(each_job_of_a_bulk_call_gets_only_its_own_options)
{
    static struct kth_new_job jobs[COUNT];
    static struct kth_job_rules rules[COUNT];
    static const char *const tags[] = {"tag", ""};
    static const uint8_t meta[COUNT];
    struct public_jobs all;
    for (size_t i = 0; i < COUNT; i++) {
        kth_new_job_init(&jobs[i]);
        jobs[i].worker = "w";
        jobs[i].tags = tags;
        jobs[i].tag_count = i % 3; /* The second tag is invalid. */
        jobs[i].meta = meta;
        jobs[i].meta_size = i % 2 * i;
        rules[i].expires_in_ms = i % 5;
    }
    assert_true(public_jobs_init(&all, jobs, rules, COUNT));
    for (size_t i = 0; i < COUNT; i++) {
        struct job_fields fields;
        assert_int_equal(jobs[i].status, i % 3 == 2 ? KTH_ERR_INVALID : KTH_ERR_UNKNOWN);
        assert_int_equal(kth_id_is_zero(&jobs[i].id), i % 3 == 2);
        if (i % 3 == 2) continue;
        job_fields_decode(&all.pending[i].spec, &fields);
        assert_int_equal(fields.tag_count, jobs[i].tag_count);
        assert_int_equal(fields.meta.size, jobs[i].meta_size);
        assert_int_equal(fields.expiry.in_ms, rules[i].expires_in_ms);
    }
    public_jobs_release(&all);
}
