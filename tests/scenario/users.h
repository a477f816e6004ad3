/* users.h - Users, permissions and access tokens in scenarios. A token's hash derives from its
 * name. */
#ifndef KTH_TESTS_SCENARIO_USERS_H
#define KTH_TESTS_SCENARIO_USERS_H

#include "world.h"

/* user NAME [RIGHT... or none] [token=TOKEN [expires=TIME]] => created, changed or same */
void put_user(struct world *world, struct words *words);

/* delete_user NAME, revoke NAME TOKEN */
void put_delete_user(struct world *world, struct words *words);
void put_revoke(struct world *world, struct words *words);

/* expect user NAME gone, or expect user NAME [rights="RIGHT..."] [tokens=A,B] */
void expect_user(struct world *world, struct words *words);

#endif
