#include "node/cron/zone.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#define LINE_BYTES 256u   /* The longest real line has about 80 bytes. */
#define LINES_MAX  20000u /* The real file has about 4,000 lines. */

/* Returns true if @line matches @name, and stores the result in @found_out. */
typedef bool line_matcher(char *line, struct slice name, struct slice *found_out);

static bool is_link_to(char *line, struct slice name, struct slice *target_out)
{
    char *rest = line + 2;
    if (strncmp(line, "L ", 2) != 0) return false;
    const char *target = strsep(&rest, " ");
    if (rest == NULL) return false;
    rest[strcspn(rest, "\r\n")] = '\0';
    *target_out = slice_text(target);
    return slice_equal(slice_text(rest), name) && zone_name_is_valid(*target_out);
}

/* Compares @name, ignoring case, with the NAME in a line "L TARGET NAME" or "Z NAME ...". */
static bool matches_ignoring_case(char *line, struct slice name, struct slice *match_out)
{
    bool is_link = strncmp(line, "L ", 2) == 0;
    if (!is_link && strncmp(line, "Z ", 2) != 0) return false;
    const char *at = line + 2;
    if (is_link) at += strcspn(at, " ") + 1;
    *match_out = slice_of(at, strcspn(at, " \r\n"));
    return match_out->size == name.size && zone_name_is_valid(*match_out) &&
           strncasecmp(at, (const char *)name.data, name.size) == 0;
}

static size_t line_find(const char *directory, struct slice name, line_matcher *matches,
                        char found_out[ZONE_NAME_MAX])
{
    char path[512];
    char line[LINE_BYTES];
    struct slice found = slice_text("");
    int length = snprintf(path, sizeof path, "%s/tzdata.zi", directory);
    FILE *file = length > 0 && (size_t)length < sizeof path ? fopen(path, "re") : NULL;
    if (file == NULL) return 0;
    bool is_found = false;
    for (unsigned i = 0; i < LINES_MAX && !is_found; i++) {
        if (fgets(line, sizeof line, file) == NULL) break;
        is_found = matches(line, name, &found);
    }
    (void)fclose(file);
    if (!is_found) return 0;
    memcpy(found_out, found.data, found.size);
    return found.size;
}

size_t zone_link_find(const char *directory, struct slice name, char target[ZONE_NAME_MAX])
{
    return line_find(directory, name, is_link_to, target);
}

size_t zone_suggest(const char *directory, struct slice name, char match[ZONE_NAME_MAX])
{
    return line_find(directory, name, matches_ignoring_case, match);
}
