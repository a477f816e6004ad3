/* auth.h - who a request is from. The node looks at his token before anything of the body is read, so that whoever may not
 * come in is told so at once and as a whole. */
#ifndef KTH_RPC_API_AUTH_H
#define KTH_RPC_API_AUTH_H

#include "rpc/api/request.h"
#include "rpc/client/values/token.h"

/* Goes on with @then once request->visitor is who the request says, and was let in; else the request is refused. */
void sign_in(struct api_request *request, void (*then)(struct api_request *request));

/* The same for who shows @token, whatever the request has in its head. */
void sign_in_with(struct api_request *request, const struct token *token,
                  void (*then)(struct api_request *request));

/* The same for the node itself, which is always let in. */
void sign_in_as_node(struct api_request *request, void (*then)(struct api_request *request));

/* Has the browser keep one half of request->visitor's token, for half an hour from the last act of a person on; the other half,
 * a text for the page, is request->own. False: the request was refused. */
bool sign_in_begin(struct api_request *request);
/* Has it forget that. */
void sign_in_forget(struct api_request *request);

/* True if a refusal of this status means that one has to sign in first: nobody in particular asked, or his token is no
 * longer good. */
bool sign_in_is_wanted(const struct api_request *request, enum kth_status status);

/* Answers 401. @words: for people */
void sign_in_ask(struct api_request *request, struct slice words);

#endif
