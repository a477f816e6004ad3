defmodule Kathikon.Worker do
  @moduledoc """
  The behaviour for a module that handles one kind of job.

  The options to `use Kathikon.Worker` are defaults for all the module's jobs. They are the
  options of `Kathikon.insert/3` plus these:

    * `:time_limit` - fails an attempt after this many seconds.
    * `:client` - a function such as `&Shop.billing/0`, which returns the `Kathikon.Client` of the
      cluster for the module's jobs. Inserts, workers, and calls that take such a job use that client.
    * `:on_discard` - a function such as `&__MODULE__.give_up/2`, which the worker calls after a job's
      final failure. It receives the job and the error: an exception, the reason that `perform/1`
      returned, an exit reason, or `:time_limit`.

  `perform/1` receives a `Kathikon.Job` and returns one of:

    * `:ok` or `{:ok, result}` - completes the job. If the result is not JSON, or is larger than
      64 KiB, reading it fails. A `Stream` or a `Task` as the result fails the job
      permanently, because its work may not be done.
    * `{:error, reason}` - fails the attempt, as do an exception, `:error` and any other tuple that
      starts with `:error`. The job is retried after the backoff.
    * `{:error, reason, seconds}` - fails the attempt and retries after that delay.
    * `{:sleep, seconds}` - runs the job again later without using an attempt.
    * `{:snooze, period}` - does the same. As in Oban, the period is a number of seconds, or a tuple
      such as `{5, :minutes}` with a unit from `:second` to `:weeks`.
    * `{:snooze, period, throttle: :queue, reason: "HTTP 429"}` - also keeps the job's `:queue` or
      `:group` from starting jobs meanwhile, for up to an hour. Both options are optional.
    * `:discard` or `{:discard, reason}` - fails the job permanently, as does any other value.

  Programs in other languages use task names such as `mail.send`. To handle those jobs, give the
  module the same name: `defmodule :"mail.send"`.
  """
  alias Kathikon.{Job, Options}

  @type result() ::
          :ok
          | :discard
          | {:ok | :error | :discard, term()}
          | {:error, term(), number()}
          | {:sleep, number()}
          | {:snooze, number() | {number(), atom()}}
          | {:snooze, number() | {number(), atom()}, [throttle: :queue | :group | nil, reason: term()]}

  @callback perform(Kathikon.Job.t()) :: result()

  @doc """
  Returns the seconds to wait before retrying after the given attempt fails. Without this
  callback, or if it fails, the queue's backoff applies.
  """
  @callback backoff(attempt :: pos_integer()) :: number()
  @optional_callbacks backoff: 1

  @doc false
  # Returns the options of `use Kathikon.Worker`, or raises ArgumentError.
  @spec check!(keyword()) :: keyword()
  def check!(options) do
    Options.validate!(options, [:time_limit, :client, :on_discard | Job.option_names()])
    check = fn name, expected, valid? -> options[name] && Options.check!(options[name], name, expected, valid?) end
    check.(:time_limit, "a number of seconds", &(is_number(&1) and &1 >= 0))
    check.(:client, "a function that returns a Kathikon.Client", &is_function(&1, 0))
    check.(:on_discard, "a function with 2 arguments", &is_function(&1, 2))
    options
  end

  defmacro __using__(options) do
    quote do
      @behaviour Kathikon.Worker
      @kathikon_options Kathikon.Worker.check!(unquote(options))
      @doc false
      def __job__, do: Keyword.drop(@kathikon_options, [:time_limit, :client, :on_discard])
      @doc false
      def __option__(name), do: @kathikon_options[name]
    end
  end
end
