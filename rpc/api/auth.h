/* auth.h - Authenticates HTTP requests. The node checks the access token before the body is read,
 * so an unauthenticated request is rejected immediately and has no partial effect. */
#ifndef KTH_RPC_API_AUTH_H
#define KTH_RPC_API_AUTH_H

#include "rpc/api/request.h"
#include "rpc/client/values/token.h"

/* Authenticates @request, sets request->api_client and calls @then. Rejects the request if
 * authentication fails. */
void sign_in(struct api_request *request, void (*then)(struct api_request *request));

/* Works like sign_in(), but uses @token and ignores the request's headers. */
void sign_in_with(struct api_request *request, const struct token *token,
                  void (*then)(struct api_request *request));

/* Works like sign_in(), but acts as the node itself, which is always authorized. */
void sign_in_as_node(struct api_request *request, void (*then)(struct api_request *request));

/* Starts a browser session by splitting the client's access token into two halves. One half goes
 * into a cookie that expires 30 minutes after the user's last action. The other half is stored in
 * request->own as a string for the page. Returns false if the request was rejected. */
bool sign_in_begin(struct api_request *request);
/* Deletes the session cookie. */
void sign_in_forget(struct api_request *request);

/* Returns true if @status should be reported as 401, because the request is anonymous or its access
 * token is no longer valid. */
bool sign_in_is_wanted(const struct api_request *request, enum kth_status status);

/* Responds with 401. @words is the human-readable detail. */
void sign_in_ask(struct api_request *request, struct slice words);

#endif
