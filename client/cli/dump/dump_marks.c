#include "client/cli/dump/dump_marks.h"

#include "raft_fsm/base/hashed_id.h"

#define ENDINGS       4u /* A mark is the line number times this value, plus the ending. */
#define MARK_BITS_MAX 64u

void dump_writer_init(struct dump_writer *writer, FILE *to)
{
    *writer = (struct dump_writer){.to = to};
    buffer_init(&writer->held[0], SIZE_MAX);
    buffer_init(&writer->held[1], SIZE_MAX);
}

static bool write_line(const struct dump_writer *writer, uint64_t number, enum dump_ending ending)
{
    const struct buffer *line = &writer->held[number % 2];
    char end[MARK_BITS_MAX + sizeof "}\n"] = {[MARK_BITS_MAX] = '}', '\n'};
    size_t at = MARK_BITS_MAX;
    for (uint64_t mark = number * ENDINGS + ending; mark != 0; mark >>= 1) {
        end[--at] = (mark & 1) != 0 ? '\t' : ' ';
    }
    return !line->failed && fwrite(line->data, 1, line->size, writer->to) == line->size &&
           fputs(end + at, writer->to) != EOF;
}

/* Returns true if @job is the first job with its state, its queue or its task. */
static bool is_first(struct dump_writer *writer, const struct kth_job *job)
{
    const struct kth_bytes values[] = {{&job->state, sizeof(job->state)}, job->queue, job->worker};
    bool is_new = false;
    for (size_t i = 0; i < sizeof(values) / sizeof(*values); i++) {
        struct kth_id hash = hashed_id(slice_of(values[i].data, values[i].size), i);
        uint8_t *byte = &writer->seen[get_u16(hash.bytes) % sizeof(writer->seen)];
        uint8_t bit = (uint8_t)(1u << hash.bytes[2] % 8);
        is_new = is_new || (*byte & bit) == 0;
        *byte |= bit;
    }
    return is_new;
}

bool dump_writer_add(struct dump_writer *writer, struct slice object, const struct kth_job *job)
{
    enum dump_ending ending = writer->starts_section ? DUMP_SHORTENED : DUMP_TRUNCATED;
    if (writer->count >= 2 && !write_line(writer, writer->count - 1, ending)) return false;
    writer->starts_section = job == NULL || is_first(writer, job);
    struct buffer *line = &writer->held[++writer->count % 2];
    buffer_clear(line);
    buffer_put(line, object.data, object.size);
    return !line->failed;
}

void dump_writer_finish(struct dump_writer *writer, bool is_whole)
{
    if (writer->count >= 2) (void)write_line(writer, writer->count - 1, DUMP_SHORTENED);
    if (writer->count >= 1) {
        (void)write_line(writer, writer->count, is_whole ? DUMP_WHOLE : DUMP_TRUNCATED);
        if (!is_whole) (void)fputs("{\"kind\":\"" DUMP_KIND_INCOMPLETE "\"}\n", writer->to);
    }
    buffer_release(&writer->held[0]);
    buffer_release(&writer->held[1]);
}

/* Returns the mark of @object, or 0 if it has none. */
static uint64_t read_mark(struct slice object)
{
    uint64_t mark = 0;
    for (size_t bit = 0; bit < MARK_BITS_MAX && bit + 2 < object.size; bit++) {
        uint8_t byte = object.data[object.size - 2 - bit];
        if (byte != '\t' && byte != ' ') break;
        mark |= (uint64_t)(byte == '\t') << bit;
    }
    return mark % ENDINGS <= DUMP_TRUNCATED ? mark : 0;
}

enum dump_ending dump_checker_add(struct dump_checker *checker, struct slice object)
{
    uint64_t mark = read_mark(object);
    uint64_t number = mark / ENDINGS;
    enum dump_ending previous = number == 1 ? checker->ending : DUMP_WHOLE;
    bool is_consecutive = number == 1 || number == checker->count + 1;
    checker->count = is_consecutive ? number : 0;
    checker->ending = is_consecutive ? (enum dump_ending)(mark % ENDINGS) : DUMP_WHOLE;
    return previous;
}
