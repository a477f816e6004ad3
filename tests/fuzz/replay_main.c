/* replay_main.c - Runs a fuzz target without libFuzzer, on files and on mutated copies.
 *
 *   replay_X [-n ROUNDS] [-s SEED] FILE|DIRECTORY...
 *
 * Each file is one input. ROUNDS mutated inputs follow, generated from SEED, so the same
 * arguments reproduce a failure. The failing input is visible in a debugger as the data and size
 * arguments of LLVMFuzzerTestOneInput(). */
#include <dirent.h>
#include <errno.h>
#include <inttypes.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#define INPUTS_MAX      4096u
#define INPUT_BYTES_MAX (1024u * 1024)
#define PATH_BYTES      4096u

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

struct input {
    uint8_t *bytes;
    size_t size;
};

static struct input inputs[INPUTS_MAX];
static size_t input_count;

static bool add_file(const char *path)
{
    FILE *file = fopen(path, "rb");
    if (file == NULL || input_count == INPUTS_MAX) {
        (void)fprintf(stderr, "cannot take '%s': %s\n", path,
                      file == NULL ? strerror(errno) : "too many inputs");
        if (file != NULL) (void)fclose(file);
        return false;
    }
    struct input *input = &inputs[input_count];
    uint8_t *bytes = malloc(INPUT_BYTES_MAX);
    if (bytes == NULL) abort();
    input->size = fread(bytes, 1, INPUT_BYTES_MAX, file);
    input->bytes = malloc(input->size + 1); /* one more: an empty file is an input too */
    if (input->bytes == NULL) abort();
    memcpy(input->bytes, bytes, input->size);
    free(bytes);
    (void)fclose(file);
    input_count++;
    return true;
}

static int by_name(const struct dirent **a, const struct dirent **b)
{
    return strcmp((*a)->d_name, (*b)->d_name);
}

/* In the order of names, so that a seed means the same everywhere. */
static bool add_folder(const char *path)
{
    struct dirent **entries = NULL;
    bool taken = true;
    int count = scandir(path, &entries, NULL, by_name);
    if (count < 0) return false;
    for (int i = 0; i < count; i++) {
        char file[PATH_BYTES];
        int used = snprintf(file, sizeof(file), "%s/%s", path, entries[i]->d_name);
        bool fits = used > 0 && (size_t)used < sizeof(file);
        if (entries[i]->d_name[0] != '.') taken = fits && add_file(file) && taken;
        free(entries[i]);
    }
    free(entries);
    return taken;
}

static uint64_t next_random(uint64_t *state)
{
    uint64_t z = (*state += 0x9e3779b97f4a7c15u);
    z = (z ^ (z >> 30)) * 0xbf58476d1ce4e5b9u;
    z = (z ^ (z >> 27)) * 0x94d049bb133111ebu;
    return z ^ (z >> 31);
}

/* One to four changes: a bit, a byte, a number that hurts, a cut, a piece of another input. */
static size_t change(uint8_t *bytes, size_t size, uint64_t *random)
{
    static const uint64_t numbers[] = {0,
                                       1,
                                       0x7f,
                                       0x80,
                                       0xff,
                                       0x7fff,
                                       0xffff,
                                       0x7fffffff,
                                       0x80000000,
                                       0xffffffff,
                                       (uint64_t)1 << 62,
                                       (uint64_t)1 << 63,
                                       UINT64_MAX};
    uint64_t times = 1 + next_random(random) % 4;
    for (uint64_t i = 0; i < times && size > 0; i++) {
        size_t at = (size_t)(next_random(random) % size);
        uint64_t number = numbers[next_random(random) % (sizeof(numbers) / sizeof(*numbers))];
        const struct input *other = &inputs[next_random(random) % input_count];
        size_t width = (size_t)1 << (next_random(random) % 4);
        if (width > size - at) width = size - at;
        switch (next_random(random) % 6) {
        case 0: bytes[at] ^= (uint8_t)(1u << (number % 8)); break;
        case 1: bytes[at] = (uint8_t)next_random(random); break;
        case 2: /* the host's byte order is the wire's where this is run */
        case 3: memcpy(bytes + at, &number, width); break;
        case 4: size = at; break;
        default:
            if (other->size > 0) {
                size_t piece = (size_t)(next_random(random) % other->size) + 1;
                if (piece > INPUT_BYTES_MAX - at) piece = INPUT_BYTES_MAX - at;
                memcpy(bytes + at, other->bytes, piece);
                if (at + piece > size) size = at + piece;
            }
            break;
        }
    }
    return size;
}

/* A copy of exactly its size: the sanitizer sees every read past the end. */
static void run(const uint8_t *bytes, size_t size)
{
    uint8_t *copy = malloc(size == 0 ? 1 : size);
    if (copy == NULL) abort();
    if (size > 0) memcpy(copy, bytes, size);
    (void)LLVMFuzzerTestOneInput(copy, size);
    free(copy);
}

static void run_changed(uint64_t rounds, uint64_t seed)
{
    uint64_t random = seed;
    uint8_t *bytes = malloc(INPUT_BYTES_MAX);
    if (bytes == NULL) abort();
    for (uint64_t round = 0; round < rounds; round++) {
        const struct input *input = &inputs[next_random(&random) % input_count];
        if (input->size > 0) memcpy(bytes, input->bytes, input->size);
        run(bytes, change(bytes, input->size, &random));
    }
    free(bytes);
}

int main(int argc, char **argv)
{
    uint64_t rounds = 0;
    uint64_t seed = 1;
    bool taken = true;
    for (int i = 1; i < argc; i++) {
        struct stat info;
        if (strcmp(argv[i], "-n") == 0 && i + 1 < argc) {
            rounds = strtoull(argv[++i], NULL, 10);
        } else if (strcmp(argv[i], "-s") == 0 && i + 1 < argc) {
            seed = strtoull(argv[++i], NULL, 10);
        } else if (stat(argv[i], &info) == 0 && S_ISDIR(info.st_mode)) {
            taken = add_folder(argv[i]) && taken;
        } else {
            taken = add_file(argv[i]) && taken;
        }
    }
    if (!taken || input_count == 0) {
        (void)fprintf(stderr, "usage: %s [-n ROUNDS] [-s SEED] FILE|FOLDER...\n", argv[0]);
        return 2;
    }
    for (size_t i = 0; i < input_count; i++)
        run(inputs[i].bytes, inputs[i].size);
    run_changed(rounds, seed);
    (void)printf("%zu inputs and %" PRIu64 " changed ones, seed %" PRIu64 "\n", input_count, rounds,
                 seed);
    for (size_t i = 0; i < input_count; i++)
        free(inputs[i].bytes);
    return 0;
}
