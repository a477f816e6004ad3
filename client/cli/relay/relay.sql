-- The outbox of Kathikon, for PostgreSQL 13 and later. It may be run again: what is there stays.
--
-- The application calls kathikon_enqueue() in its transaction, or inserts a row itself; `kathikon relay` makes it a job
-- once that is committed, and deletes it.
CREATE TABLE IF NOT EXISTS kathikon_outbox (
  seq        bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
  id         uuid NOT NULL DEFAULT gen_random_uuid() CHECK (id <> '00000000-0000-0000-0000-000000000000'),
  worker     text NOT NULL CHECK (octet_length(worker) BETWEEN 1 AND 255),
  args       text NOT NULL DEFAULT '' CHECK (octet_length(args) <= 1048576),
  queue      text NOT NULL DEFAULT 'default' CHECK (queue ~ '^[A-Za-z0-9._:/-]{1,128}$'),
  priority   int NOT NULL DEFAULT 0 CHECK (priority BETWEEN 0 AND 65535),
  run_at     timestamptz CHECK (run_at < '10000-01-01 00:00:00+00'),
  options    jsonb CHECK (jsonb_typeof(options) = 'object'), -- {"unique_key": "invoice:17", "max_attempts": 3, "tags": ["eu"]}
  created_at timestamptz NOT NULL DEFAULT now()
) WITH (autovacuum_vacuum_scale_factor = 0, autovacuum_vacuum_threshold = 10000, autovacuum_vacuum_cost_delay = 0);

-- What the cluster refused, with its reason.
CREATE TABLE IF NOT EXISTS kathikon_refused (
  LIKE kathikon_outbox,
  refused_at timestamptz NOT NULL DEFAULT now(),
  why        text NOT NULL,
  PRIMARY KEY (seq, refused_at)
);

-- The function names the schema of its table, so it finds it from any search_path. A SET clause would do that too, but hold for
-- the triggers on the table as well.
DO $do$ BEGIN EXECUTE format($sql$
CREATE OR REPLACE FUNCTION kathikon_enqueue(
  worker text, args jsonb DEFAULT NULL, queue text DEFAULT 'default', priority int DEFAULT 0,
  run_at timestamptz DEFAULT NULL, options jsonb DEFAULT NULL, id uuid DEFAULT gen_random_uuid()
) RETURNS uuid LANGUAGE plpgsql AS $$
BEGIN
  INSERT INTO %I.kathikon_outbox (id, worker, args, queue, priority, run_at, options)
  VALUES (id, worker, coalesce(args::text, ''), queue, priority, run_at, options);
  RETURN id;
END $$
$sql$, current_schema()); END $do$;
