defmodule Kathikon.Worker do
  @moduledoc """
  The behaviour for a module that handles one kind of job.

  The options to `use Kathikon.Worker` are defaults for all the module's jobs. They are the
  options of `Kathikon.insert/3` plus `:time_limit`, which fails an attempt after that many
  seconds.

  `perform/1` receives a `Kathikon.Job` and returns one of:

    * `:ok` or `{:ok, result}` - completes the job. A result that is not JSON, or is larger than
      64 KiB, is dropped with a warning. A `Stream` or a `Task` as the result fails the job
      permanently, because its work may not be done.
    * `{:error, reason}` - fails the attempt, as do an exception, `:error` and any other tuple that
      starts with `:error`. The job is retried after the backoff.
    * `{:error, reason, seconds}` - fails the attempt and retries after that delay.
    * `{:sleep, seconds}` - runs the job again later without using an attempt.
    * `:discard` or `{:discard, reason}` - fails the job permanently, as does any other value.

  Programs in other languages use task names such as `mail.send`. To handle those jobs, give the
  module the same name: `defmodule :"mail.send"`.
  """

  @type result() :: :ok | :discard | {:ok | :error | :discard, term()} | {:error, term(), number()} | {:sleep, number()}

  @callback perform(Kathikon.Job.t()) :: result()

  @doc """
  Returns the seconds to wait before retrying after the given attempt fails. Without this
  callback, or if it fails, the queue's backoff applies.
  """
  @callback backoff(attempt :: pos_integer()) :: number()
  @optional_callbacks backoff: 1

  defmacro __using__(options) do
    quote do
      @behaviour Kathikon.Worker
      @kathikon_options unquote(options)
      @doc false
      def __job__, do: Keyword.delete(@kathikon_options, :time_limit)
      @doc false
      def __time_limit__, do: @kathikon_options[:time_limit]
    end
  end
end
