//go:build system

package producers

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"math/big"
	"math/rand/v2"
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/clienttest"
)

// values has a field for each usual type of time and number. Java has two types of times.
type values struct {
	At      time.Time   `json:"at"`
	Instant time.Time   `json:"instant"`
	Whole   int64       `json:"whole"`
	Real    float64     `json:"real"`
	Price   json.Number `json:"price"`
}

// languages has a worker for each language. It decodes values into its own types, and returns them.
var languages = map[string]struct {
	command    []string
	resolution time.Duration
}{
	"go":         {nil, time.Nanosecond},
	"python":     {[]string{python, "../../sdk/python/tests/contract_values.py"}, time.Microsecond},
	"typescript": {[]string{"node", "../../sdk/typescript/test/contract-values.mjs"}, time.Millisecond},
	"java": {
		[]string{"java", "@../../sdk/java/client/target/programs.args", "com.github.fastqueue.ContractValues"},
		time.Nanosecond,
	},
}

// generateValues keeps to the digits that a number of JavaScript has, unless isWide is set.
func generateValues(seed uint64, isWide bool) values {
	r := rand.New(rand.NewPCG(seed, 0))
	units := []time.Duration{time.Nanosecond, time.Microsecond, time.Second / 10, time.Second, time.Minute, 24 * time.Hour}
	zone := time.FixedZone("", r.IntN(2)*(r.IntN(105)-48)*15*60)
	at := time.Unix(r.Int64N(1<<33)-1<<31, r.Int64N(1e9)).Truncate(units[r.IntN(len(units))]).In(zone)
	reals := []float64{2, 0.1, 1e7, 1e21, 1 << 60, math.Ldexp(r.NormFloat64(), r.IntN(2000)-1000)}
	whole := int64(r.Uint64())
	if !isWide {
		whole >>= 11 + r.IntN(50)
	}
	price := json.Number(fmt.Sprintf("%d.%d0", whole/1000, r.IntN(10)))
	return values{At: at, Instant: at, Whole: whole, Real: reals[r.IntN(len(reals))], Price: price}
}

func (v values) equals(other values, resolution time.Duration) bool {
	price, _ := new(big.Rat).SetString(v.Price.String())
	otherPrice, isNumber := new(big.Rat).SetString(other.Price.String())
	sameTimes := v.At.Sub(other.At).Abs() < resolution && v.Instant.Sub(other.Instant).Abs() < resolution
	return sameTimes && v.Whole == other.Whole && v.Real == other.Real && isNumber && price.Cmp(otherPrice) == 0
}

func TestSystemLanguagesReadEachOthersTimesAndNumbers(t *testing.T) {
	t.Parallel()
	node := clienttest.Start(t, "go", "python", "typescript", "java")
	node.Work(t, "go", client.WorkerOptions{}, client.JSONJob(
		func(_ context.Context, _ client.Delivery, in []values) ([]values, error) { return in, nil }))
	for name, l := range languages {
		if l.command == nil {
			continue
		}
		cmd := exec.CommandContext(t.Context(), l.command[0], append(l.command[1:], name)...)
		cmd.Env = append(os.Environ(), "FASTQUEUE_URL="+node.URL, "FASTQUEUE_API_KEY="+node.APIKey)
		cmd.Stderr = t.Output()
		must(t, cmd.Start())
		t.Cleanup(func() { _ = cmd.Wait() }) // the context has killed it
	}
	rewrite := func(t *testing.T, language, text string) string {
		sent, err := node.Client.Send(t.Context(), language, client.Message{Body: text, Keep: time.Hour})
		must(t, err)
		job := node.Wait(t, language, sent.MessageID)
		must(t, job.Err())
		return job.Result
	}
	for writer := range languages {
		for reader := range languages {
			t.Run(writer+" to "+reader, func(t *testing.T) {
				var sent, arrived []values
				for seed := range uint64(300) {
					sent = append(sent, generateValues(seed, writer != "typescript" && reader != "typescript"))
				}
				m, err := client.JSONMessage(sent)
				must(t, err)
				must(t, json.Unmarshal([]byte(rewrite(t, reader, rewrite(t, writer, m.Body))), &arrived))
				for seed, want := range sent {
					if !want.equals(arrived[seed], max(languages[writer].resolution, languages[reader].resolution)) {
						t.Fatalf("seed %d: %+v arrives as %+v", seed, want, arrived[seed])
					}
				}
			})
		}
	}
}
