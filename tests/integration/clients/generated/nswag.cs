// Runs jobs through the C# client of NSwag, and reads the responses that have several shapes.
using System;
using System.Linq;
using System.Net.Http;
using Kathikon;

var http = new HttpClient();
http.DefaultRequestHeaders.Authorization = new("Bearer", Environment.GetEnvironmentVariable("KTH_TOKEN"));
var client = new Client(http) { BaseUrl = Environment.GetEnvironmentVariable("KTH_URL") };

foreach (var (until, stored) in new[] { ("start", "start"), ("10m", "600000") })
{
    var job = new NewJob { Worker = "echo", Args = 7, Unique_key = until, Unique_until = until };
    var made = await client.MakeJobsAsync(job, idempotency_Key: until);
    Equal(made.Outcome, MadeOutcome.New);
    Equal((await client.MakeJobsAsync(job, idempotency_Key: until)).Outcome, MadeOutcome.Exists);
    Equal((await client.FindUniqueJobAsync(until)).Job.Unique_until, stored);

    var claimed = (await client.ClaimJobsAsync(body: new())).Jobs.Single();
    await client.CompleteJobAsync(id: claimed.Id, body: new() { Token = claimed.Token, Result = claimed.Args });
    Equal((await client.ShowJobAsync(made.Id)).Result, 7L);
}
Equal((await client.FindUniqueJobAsync("start")).Job, null);

foreach (var outcome in new[] { "created", "same" })
{
    var set = await client.SetScheduleAsync(name: "yearly", body: new() { Cron = "0 0 1 1 *", Job = new() { Worker = "report" } });
    Equal(set.AdditionalProperties["outcome"], outcome);
}
Equal((await client.ShowScheduleAsync("yearly")).Job.Worker, "report");

var expiry = DateTimeOffset.Now.AddDays(1).ToUnixTimeMilliseconds();
await client.AddTokenAsync(name: "app", body: new() { Hash = new string('a', 64), Expires_at_ms = expiry });
Equal((await client.ShowUserAsync("app")).Tokens.Max(token => token.Expires_at_ms), expiry);
Equal((await client.WhoamiAsync()).Token.Expires_at_ms, null);
Equal((await client.ShowClusterAsync()).Nodes.Count, 1);

static void Equal<T>(T actual, T expected)
{
    if (!Equals(actual, expected)) throw new Exception($"expected {expected}, but got {actual}");
}
