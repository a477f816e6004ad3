#include "rpc/client/new_id.h"

#include "rpc/client/os.h"

void new_id(struct kth_id *id_out)
{
    uint64_t now_ms = os_wall_ms();
    os_random_fill(id_out->bytes, sizeof id_out->bytes);
    for (unsigned i = 0; i < 6; i++) {
        id_out->bytes[i] = (uint8_t)(now_ms >> (40 - 8 * i));
    }
    id_out->bytes[6] = (uint8_t)(0x70u | (id_out->bytes[6] & 0x0fu));
    id_out->bytes[8] = (uint8_t)(0x80u | (id_out->bytes[8] & 0x3fu));
}
