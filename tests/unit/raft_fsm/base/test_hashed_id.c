

#include "raft_fsm/base/hashed_id.h"
#include "raft_fsm/command/types/batch_commands.h"
#include "raft_fsm/command/types/schedule_commands.h"
#include "tests/support/test.h"

static void expect_id(struct kth_id id, const char *wanted)
{
    char text[KTH_ID_TEXT_SIZE];
    kth_id_format(&id, text);
    assert_string_equal(text, wanted);
    assert_true(hashed_id_is_v8(&id));
}

/* Clients work them out, too, and a log that is replayed has to come to the same. */
TEST(ids_that_the_cluster_makes_stay_the_same_for_ever)
{
    struct kth_id batch;
    for (uint8_t i = 0; i < KTH_ID_BYTES; i++) {
        batch.bytes[i] = (uint8_t)(i + 1);
    }
    assert_false(hashed_id_is_v8(&batch));
    expect_id(batch_job_id(&batch), "e4bc72dec0e785a1bb6efd4f0007030a");
    expect_id(schedule_job_id(slice_text("nightly"), 1700000000000),
              "c46954cd2cb68f44b400f0411e563d7e");
}
