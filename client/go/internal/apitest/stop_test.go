// Tests which uses of a context let a stop reach a handler or a step.
package kathikon_test

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	kathikon "kathikon.example/kathikon.git/client/go"
	"kathikon.example/kathikon.git/client/go/testing/kathikontest"
)

// scene is a running handler. Its job is cancelled when the handler calls stop.
type scene struct {
	handler context.Context
	stop    func() // returns once the stop has arrived, without using a context of the handler
	url     string
	db      *sql.DB
}

// get sends a request. The server never responds to the path /hang, and stops the job instead.
func (s *scene) get(ctx context.Context, path string) {
	if response, err := http.DefaultClient.Do(must(http.NewRequestWithContext(ctx, http.MethodGet, s.url+path, nil))); err == nil {
		_, _ = io.Copy(io.Discard, response.Body)
		response.Body.Close()
	}
}

// query sends a query. The statement "hang" never finishes, and stops the job instead.
func (s *scene) query(ctx context.Context, statement string) {
	if rows, err := s.db.QueryContext(ctx, statement); err == nil {
		rows.Close()
	}
}

type database struct {
	driver.Conn
	driver.Connector
	stop func()
}

func (d database) Connect(context.Context) (driver.Conn, error) { return d, nil }
func (database) Close() error                                   { return nil }
func (database) Columns() []string                              { return nil }
func (database) Next([]driver.Value) error                      { return io.EOF }

func (d database) QueryContext(ctx context.Context, statement string, _ []driver.NamedValue) (driver.Rows, error) {
	if statement == "hang" {
		go d.stop()
		<-ctx.Done()
		return nil, ctx.Err()
	}
	return d, nil
}

// frameworkContext forwards to its parent through methods of its own, as the contexts of web frameworks do.
type frameworkContext struct{ context.Context }

func (f frameworkContext) Done() <-chan struct{} { return f.Context.Done() }
func (f frameworkContext) Err() error            { return f.Context.Err() }

func charge(ctx context.Context, do func(context.Context)) {
	_, _ = kathikon.Step(ctx, "charge", func(own context.Context) (bool, error) { do(own); return true, nil })
}

// chargeBeside runs a step that ignores the stop, while a context that was derived earlier receives it.
func (s *scene) chargeBeside(parent context.Context, meanwhile func()) {
	earlier, cancel := context.WithCancel(parent)
	defer cancel()
	charge(s.handler, func(context.Context) { meanwhile(); s.stop(); <-earlier.Done() })
}

func TestAStopCountsOnlyWhereItIsReceived(t *testing.T) {
	client := clientOf(t, kathikon.Config{URL: kathikontest.Node(t)})
	const unseen, saved, cut = "completed saved", "cancelled saved", "cancelled unsaved"
	for name, test := range map[string]struct {
		want string
		run  func(*scene)
	}{
		"finished calls": {unseen, func(s *scene) {
			s.get(s.handler, "/")
			s.query(s.handler, "select")
			charge(s.handler, func(own context.Context) { s.get(own, "/"); s.query(own, "select"); s.stop() })
		}},
		"a cancelled context as a value": {unseen, func(s *scene) {
			other, cancel := context.WithCancel(context.Background())
			cancel()
			charge(context.WithValue(s.handler, s, other), func(own context.Context) { own.Value(s); s.stop() })
		}},
		"an open context":         {saved, func(s *scene) { s.chargeBeside(s.handler, func() {}) }},
		"an open wrapped context": {saved, func(s *scene) { s.chargeBeside(frameworkContext{s.handler}, func() {}) }},
		"an earlier timeout": {saved, func(s *scene) {
			earlier, cancel := context.WithTimeout(s.handler, 300*time.Millisecond)
			defer cancel()
			s.chargeBeside(s.handler, func() { <-earlier.Done() })
		}},
		"a group's payment": {saved, func(s *scene) {
			group, cancel := context.WithCancel(s.handler)
			defer cancel()
			charge(group, func(context.Context) { s.stop(); <-group.Done() })
		}},
		"a group's request": {cut, func(s *scene) {
			group, cancel := context.WithCancel(s.handler)
			defer cancel()
			charge(group, func(own context.Context) { s.get(own, "/hang") })
		}},
		"a group inside the step": {cut, func(s *scene) {
			charge(s.handler, func(own context.Context) {
				group, cancel := context.WithCancel(own)
				defer cancel()
				together(2, func(int) { s.query(group, "hang") })
			})
		}},
		"a request":             {cut, func(s *scene) { charge(s.handler, func(own context.Context) { s.get(own, "/hang") }) }},
		"a query":               {cut, func(s *scene) { charge(s.handler, func(own context.Context) { s.query(own, "hang") }) }},
		"a check":               {cut, func(s *scene) { charge(s.handler, func(own context.Context) { s.stop(); _ = own.Err() }) }},
		"the handler's request": {cut, func(s *scene) { charge(s.handler, func(context.Context) { s.get(s.handler, "/hang") }) }},
		"the handler's query":   {cut, func(s *scene) { charge(s.handler, func(context.Context) { s.query(s.handler, "hang") }) }},
		"the handler's check":   {cut, func(s *scene) { charge(s.handler, func(context.Context) { s.stop(); _ = s.handler.Err() }) }},
	} {
		test := test
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			expect(t, test.want, play(t, client, test.run))
		})
	}
}

// play runs a job, and returns its final state and whether its step was saved.
func play(t *testing.T, client *kathikon.Client, run func(*scene)) string {
	ctx, s, step := soon(t), &scene{}, make(chan string, 1)
	worker := kathikon.NewWorker(client, kathikon.WorkerConfig{Log: &lines{}, Around: func(job context.Context, do func(context.Context) error) error {
		s.stop = func() { _ = client.Cancel(ctx, kathikon.Current(job).ID); <-job.Done() }
		return do(job)
	}})
	task := kathikon.NewTask[any, any]("pay", kathikon.Options{Queue: strings.ReplaceAll(t.Name(), "'", "")})
	task.Handle(worker, func(handler context.Context, _ any) (any, error) {
		server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, request *http.Request) {
			if request.URL.Path == "/hang" {
				s.stop()
				<-request.Context().Done()
			}
		}))
		defer server.Close()
		s.handler, s.url, s.db = handler, server.URL, sql.OpenDB(database{stop: s.stop})
		defer s.db.Close()
		run(s)
		isSaved := must(kathikon.Current(handler).LoadCheckpoint(new(any)))
		step <- map[bool]string{true: "saved", false: "unsaved"}[isSaved]
		return nil, nil
	})
	works(t, worker)
	job := must(task.Enqueue(ctx, client, nil, kathikon.Options{Lease: scaled(time.Second)}))
	return must(client.Wait(ctx, job.ID)).State + " " + <-step
}
