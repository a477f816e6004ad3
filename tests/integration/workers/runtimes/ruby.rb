# The conformance handlers for the Ruby package.
require "fiddle"

QUEUE, STARTED, GRACE = ENV.values_at("QUEUE", "STARTED", "GRACE")
LONG = Integer(ENV.fetch("LONG"))
PACKAGE = File.expand_path("../../../../client/ruby", __dir__)
$LOAD_PATH.unshift("#{PACKAGE}/lib")
if $PROGRAM_NAME == __FILE__ && !ENV["EMBEDDED"]
  exec(RbConfig.ruby, "-I#{PACKAGE}/lib", "#{PACKAGE}/exe/kathikon-ruby", "--concurrency", "2", "--grace", GRACE, __FILE__)
end

require "kathikon/worker"

def started(process)
  File.write(STARTED, process.to_s)
end

# handle NAME, OPTION...: the block is its handler.
def handle(name, **options, &handler)
  owner = Object.const_set("Do#{name.capitalize}", Class.new)
  owner.include(Kathikon::Task)
  owner.task(name, queue: QUEUE, **options)
  owner.define_method(:perform, &handler)
end

handle("ok") { "ok" }
handle("odd") { raise Kathikon::Discard, "no picture: caf\xE9" }
handle("hang", time_limit: 1) { sleep }
handle("hog") do # no other thread runs meanwhile
  Fiddle::Function.new(Fiddle::Handle::DEFAULT["sleep"], [Fiddle::TYPE_INT], Fiddle::TYPE_INT, need_gvl: true).call(LONG)
end
handle("slow") do
  started(Process.pid)
  sleep 0.1 until File.exist?("#{STARTED}.go")
end
wait = lambda do
  started(Process.pid)
  loop do
    Kathikon.current.check
    sleep 0.05
  end
end
handle("wait", &wait)
handle("around") { nil } # its time goes by in what is around it
program = lambda do
  started(process = spawn("sleep", "600"))
  Process.wait(process)
end
handle("program", process: true, &program)
handle("limited", process: true, time_limit: LONG, &program)
handle("crash", process: true) do
  started(spawn("sleep", "600"))
  exec("kill -SEGV $$") # Ruby itself says of a SIGSEGV what it was doing, and ends by SIGABRT
end

if $PROGRAM_NAME == __FILE__ # a program with a worker in it: after SIGTERM it still has a request to answer
  told = false
  trap("TERM") { told = true }
  around = lambda do |attempt, &work|
    work.call
    wait.call if attempt.worker == "around"
  end
  Kathikon::Worker.new(concurrency: 2, grace: GRACE.to_f, around:).start do
    sleep 0.1 until told
    sleep 1
  end
  exit 7
end
