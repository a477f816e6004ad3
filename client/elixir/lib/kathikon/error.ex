defmodule Kathikon.Error do
  @moduledoc """
  The error that a failed call returns or raises.

  `reason` is one of:

    * `:unavailable` - no node responded in time and nothing changed. Retry later.
    * `:full` - the cluster has no capacity for new jobs. Retry later.
    * `:unknown` - the call may have taken effect. The `job` field is safe to insert again.
    * `:invalid` - the request or a setting is invalid.
    * `:refused` - the access token is invalid or lacks a permission.
    * `:not_found` - the job, batch or other object does not exist.
    * `:conflict` - the current state forbids the call.
    * `:unreadable` - the response could not be decoded.
    * `:failed` - the awaited job was discarded or cancelled.
    * `:result_dropped` - the job has completed, but its result was too large or not JSON.
    * `:timeout` - the awaited job or batch has not finished yet.
    * `:gone` - some results are missing.

  `type` is the API's error type, and `status` is the HTTP status or 0. `field` names the invalid
  field, and `holder` is the id of the job holding the unique key. `member` is the id of a duplicate
  that waits for the holder in its batch. `queue` is the queue that a claim may not use. `job` holds the
  job or jobs that were sent or awaited.
  """

  defexception [:reason, :message, :field, :holder, :member, :queue, :job, type: "", status: 0]

  @type refusal() :: :invalid | :refused | :not_found | :conflict | :full
  @type t() :: %Kathikon.Error{
          reason: refusal() | :unavailable | :unknown | :unreadable | :failed | :result_dropped | :timeout | :gone,
          message: String.t(),
          type: String.t(),
          status: non_neg_integer(),
          field: String.t() | nil,
          holder: String.t() | nil,
          member: String.t() | nil,
          queue: String.t() | nil,
          job: Kathikon.Job.t() | [Kathikon.Job.t()] | nil
        }

  @reasons %{401 => :refused, 403 => :refused, 404 => :not_found, 409 => :conflict, 504 => :unknown, 507 => :full}

  @doc false
  def new(reason, message), do: %__MODULE__{reason: reason, message: message}

  @doc false
  # Builds the error for an error response (application/problem+json).
  def from_response(status, problem) do
    %__MODULE__{
      reason: @reasons[status] || if(status >= 500, do: :unavailable, else: :invalid),
      message: problem["detail"] || problem["title"] || "HTTP status #{status}",
      type: String.replace_prefix(problem["type"] || "", "urn:kathikon:", ""),
      status: status,
      field: problem["field"],
      holder: problem["holder"],
      member: problem["member"],
      queue: problem["queue"]
    }
  end
end
