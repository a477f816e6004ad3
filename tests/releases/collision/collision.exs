# Repeats an enqueue whose key another team has used, adds a dependent job, and cancels the first job.
{:ok, _} = Application.ensure_all_started(:kathikon)
{:ok, first} = Kathikon.insert("send", %{}, queue: "mail.elixir", key: "elixir")
{:ok, again} = Kathikon.insert("send", %{}, queue: "mail.elixir", key: "elixir")
{:ok, follower} = Kathikon.insert("send", %{}, queue: "mail.elixir", after: [first])
:ok = Kathikon.cancel(first)
IO.puts("#{first.outcome} #{again.outcome} #{follower.outcome}")
