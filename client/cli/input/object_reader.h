/* object_reader.h - the JSON objects of a file: one on each line, or spread over lines as programs print them for people, in
 * an array or one behind the other. One owner. */
#ifndef KTH_CLIENT_CLI_INPUT_OBJECT_READER_H
#define KTH_CLIENT_CLI_INPUT_OBJECT_READER_H

#include "client/cli/input/line_reader.h"

struct objects_in {
    struct lines_in lines;
    uint64_t number;      /* of the line that was read last */
    bool spread;          /* over lines; else each line is one object */
    struct slice rest;    /* of that line, if they are */
    struct buffer object; /* one that is being gathered */
    uint64_t began;       /* the line in which it did; 0: none is */
    size_t depth;
    bool in_text;
    bool escaped;
};

/* @fd stays the caller's. An object of more than @size_max bytes is given with more than that, and not whole. */
void objects_in_init(struct objects_in *in, int fd, size_t size_max);
void objects_in_release(struct objects_in *in);

/* Waits for the next object and gives it with the number of the line in which it begins; it is there until the next
 * call. What is no object is given as well, a line of it, to be refused. False: there is no more, or
 * in->lines.error says why. */
bool objects_in_next(struct objects_in *in, struct slice *object_out, uint64_t *number_out);

/* True if objects_in_next() would wait for whoever writes the file. */
bool objects_in_pauses(const struct objects_in *in);

#endif
