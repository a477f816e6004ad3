// Access tokens: reads and validates the token, which is sent only in the Authorization header.
import fs from "node:fs";
import {Invalid} from "../errors.js";
import {cleanSetting, variable} from "./text.js";

const tokenPattern = /^kth[!-~]{1,509}$/;

// Returns {Authorization}, or {} without an access token. A token file is read on every call, so the token can be
// rotated at run time. While the file is invalid, the last valid token is used. Throws Invalid if there is none.
export function authHeader({secret = {}}) {
  const {token, file, where = "token"} = secret;
  let text = token;
  try {
    if (file) {
      if (!fs.statSync(file).isFile()) throw new Error(`${file} is not a regular file`); // a pipe could be read only once
      text = cleanSetting(file, fs.readFileSync(file, "utf8"));
    }
    if (text === undefined) return {};
    if (!text.replace) throw new Error(`${where} must be a string`);
    // Accept NAME=token, as in a systemd or shell file.
    if (!tokenPattern.test(text) && text.includes("=")) text = cleanSetting(file || where, text.slice(text.indexOf("=") + 1));
    // Never send anything but an access token, because the value could be an unrelated secret.
    if (!tokenPattern.test(text)) throw new Error(`${file || where} does not contain a valid access token`);
    secret.good = {Authorization: `Bearer ${text}`};
  } catch (error) {
    if (!secret.good) throw new Invalid(error.message, {field: "token"});
  }
  return secret.good;
}

// Returns {token}, {file} or {} from the options, falling back to the environment.
export function secretOf({token, tokenFile}, environment) {
  if (token) return {token: token.replace ? cleanSetting("token", token) : token};
  if (tokenFile) return {file: tokenFile};
  const named = variable("KATHIKON_TOKEN", environment) || "";
  // `kathikon work` passes a numeric lease token to its commands in KATHIKON_TOKEN, so ignore a numeric value. The
  // worker's access token is then in KATHIKON_USER_TOKEN, which is read last so that a command can set its own access
  // token.
  if (!/^\d*$/.test(named)) return {token: named, where: "KATHIKON_TOKEN"};
  const file = variable("KATHIKON_TOKEN_FILE", environment);
  if (file) return {file};
  const inherited = variable("KATHIKON_USER_TOKEN", environment);
  return inherited ? {token: inherited, where: "KATHIKON_USER_TOKEN"} : {};
}
