# Repeats an enqueue whose key another team has used, adds a dependent job, and cancels the first job.
import kathikon

client = kathikon.Client()
send = kathikon.task("send", queue="mail.python")(lambda: None)
first, again = (client.enqueue(send.options(key="python").job()) for _ in range(2))
follower = client.enqueue(send.options(after=[first]).job())
client.cancel(first.id)
print(first.outcome, again.outcome, follower.outcome)
