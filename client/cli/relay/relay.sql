-- Kathikon's transactional outbox, for PostgreSQL 13 and later. This script is idempotent.
--
-- The application calls kathikon_enqueue() in its transaction, or inserts a row directly. Once the
-- transaction commits, `kathikon relay` enqueues the job and deletes the row.
CREATE TABLE IF NOT EXISTS kathikon_outbox (
  seq        bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
  id         uuid NOT NULL DEFAULT gen_random_uuid() CHECK (id <> '00000000-0000-0000-0000-000000000000'),
  worker     text NOT NULL CHECK (octet_length(worker) BETWEEN 1 AND 255),
  args       text NOT NULL DEFAULT '' CHECK (octet_length(args) <= 1048576),
  queue      text NOT NULL DEFAULT 'default' CHECK (queue ~ '^[A-Za-z0-9._:/-]{1,128}$'),
  priority   int NOT NULL DEFAULT 0 CHECK (priority BETWEEN 0 AND 65535),
  run_at     timestamptz CHECK (run_at < '10000-01-01 00:00:00+00'),
  options    jsonb CHECK (jsonb_typeof(options) = 'object'), -- {"unique_key": "invoice:17", "max_attempts": 3, "tags": ["eu"]}
  created_at timestamptz NOT NULL DEFAULT clock_timestamp()
) WITH (autovacuum_vacuum_scale_factor = 0, autovacuum_vacuum_threshold = 10000, autovacuum_vacuum_cost_delay = 0);

-- Earlier releases recorded the start of the transaction. The relay needs the time of the insert to
-- keep a row with unique_replace from replacing a newer job.
DO $do$ BEGIN
  IF EXISTS (SELECT FROM pg_attrdef WHERE adrelid = 'kathikon_outbox'::regclass AND pg_get_expr(adbin, adrelid) = 'now()') THEN
    ALTER TABLE kathikon_outbox ALTER created_at SET DEFAULT clock_timestamp();
  END IF;
END $do$;

-- Rows that were rejected permanently, with the reason.
CREATE TABLE IF NOT EXISTS kathikon_refused (
  LIKE kathikon_outbox,
  refused_at timestamptz NOT NULL DEFAULT now(),
  why        text NOT NULL,
  PRIMARY KEY (seq, refused_at)
);

-- The function qualifies the table with its schema, so it works with any search_path. A SET clause
-- would also achieve that, but would change the search_path of the table's triggers too.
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
