// Who a client says it is: a user's token, in a header of each request, and nowhere else.

// {Authorization}, or {} without a token. A file is read each time, so that it may be replaced while the program runs; one that holds no
// token, perhaps for the moment, leaves the last good one. The keeper gets the text of this function: nothing in it may be of this module.
export function authorization(fs, secret = {}) {
  const {token, file, where = "token"} = secret;
  let text = token;
  try {
    if (file) {
      if (!fs.statSync(file).isFile()) throw new Error(`${file} is not a regular file`); // a pipe could be read once
      text = fs.readFileSync(file, "utf8").replace(/^\ufeff/, "");
    }
    if (text === undefined) return {};
    // Whatever else is there, perhaps by mistake, is no node's business.
    if (!/^kth[!-~]{1,509}$/.test(text.trim())) throw new Error(`${file || where} does not contain a valid access token`);
    secret.good = {Authorization: `Bearer ${text.trim()}`};
  } catch (error) {
    if (!secret.good) throw error;
  }
  return secret.good;
}

// {token} or {file}: what was given, else what the environment has.
export function secretOf({token, tokenFile}, environment) {
  if (token) return {token};
  if (tokenFile) return {file: tokenFile};
  const named = environment.KATHIKON_TOKEN || "";
  // Digits are the number of a lease, which `kathikon work` gives to its commands under the same name. Its own user's token is then
  // in KATHIKON_USER_TOKEN, which is read last: what a command sets by itself counts.
  if (!/^\d*$/.test(named)) return {token: named, where: "KATHIKON_TOKEN"};
  if (environment.KATHIKON_TOKEN_FILE) return {file: environment.KATHIKON_TOKEN_FILE};
  return environment.KATHIKON_USER_TOKEN ? {token: environment.KATHIKON_USER_TOKEN, where: "KATHIKON_USER_TOKEN"} : {};
}

// Why a node gets no token. The keeper gets the text of this, too.
export const notShown = ({host, port}) =>
  `${host}:${port} did not respond as a node over plain HTTP, so the access token was not sent; if it uses TLS, specify https://`;
