#include "rpc/client/values/cursor.h"

void cursor_show(struct slice cursor, char *to)
{
    static const char digits[] = "0123456789abcdef";
    for (size_t i = 0; i < cursor.size; i++) {
        to[2 * i] = digits[cursor.data[i] >> 4];
        to[2 * i + 1] = digits[cursor.data[i] & 15];
    }
}

static int digit_of(uint8_t c)
{
    if (c >= '0' && c <= '9') return c - '0';
    return c >= 'a' && c <= 'f' ? c - 'a' + 10 : -1;
}

bool cursor_read_into(struct slice text, uint8_t *to)
{
    for (size_t i = 0; i < text.size / 2; i++) {
        int high = digit_of(text.data[2 * i]);
        int low = digit_of(text.data[2 * i + 1]);
        if (high < 0 || low < 0) return false;
        to[i] = (uint8_t)(high * 16 + low);
    }
    return true;
}

bool cursor_read(struct slice text, uint8_t bytes[CURSOR_BYTES_MAX], struct slice *cursor_out)
{
    if (text.size % 2 != 0 || text.size / 2 > CURSOR_BYTES_MAX) return false;
    if (!cursor_read_into(text, bytes)) return false;
    *cursor_out = slice_of(bytes, text.size / 2);
    return true;
}
