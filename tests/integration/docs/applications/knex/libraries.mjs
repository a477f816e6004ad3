// The jobs that are stopped, or that crash, inside a library's call.
import {execFile} from "node:child_process";
import process from "node:process";
import {promisify} from "node:util";
import axios from "axios";
import pg from "pg";

const pool = new pg.Pool({max: 1, idleTimeoutMillis: 0, allowExitOnIdle: true});
const services = axios.create({baseURL: `http://127.0.0.1:${process.env.SERVICES_PORT}`, proxy: false});

export const handlers = {
  async reserve(_, {attempt, signal}) {
    const connection = await pool.connect();
    try {
      await connection.query("BEGIN");
      await connection.query("INSERT INTO bookings VALUES ($1)", [attempt]);
      await services.get("/reserve/1/", {signal});
      await connection.query("COMMIT");
    } catch (error) {
      await connection.query("ROLLBACK");
      await services.get(`/stopped/1/${error.name}`);
      throw error;
    } finally {
      connection.release();
    }
  },
  download: (_, {signal}) => promisify(execFile)("curl", ["--noproxy", "*", `${services.defaults.baseURL}/download/1/`], {signal}),
  // The connection's callbacks run in the context of the job that opened it.
  poison: () => new Promise((resolve) => pool.query("SELECT NULL AS name", (error, {rows}) => resolve(rows[0].name.trim()))),
};
