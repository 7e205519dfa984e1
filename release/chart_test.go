package main

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	monitoringv1 "github.com/prometheus-operator/prometheus-operator/pkg/apis/monitoring/v1"
	chart "helm.sh/helm/v4/pkg/chart/v2"
	"helm.sh/helm/v4/pkg/chart/v2/loader"
	appsv1 "k8s.io/api/apps/v1"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/yaml"
)

const chartDir = "../deploy/helm"

func load(t *testing.T) *chart.Chart {
	t.Helper()
	c, err := loader.LoadDir(chartDir)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func valuesOf(t *testing.T, text string) map[string]any {
	t.Helper()
	values, err := loader.LoadValues(strings.NewReader(text))
	if err != nil {
		t.Fatal(err)
	}
	return values
}

// own are values that make use of what the example leaves out.
const own = `
image: registry.example/limpet:1
secret: {clusterKey: a, opsTokens: read b c, redisURL: "redis://r/0", playersPEM: "-----BEGIN"}
gateways: {trustedProxies: 10.1.0.0/24, admitFrom: [{podSelector: {matchLabels: {app: proxy}}}], origins: "https://game.example", maxReplicas: 9}
hosts: {maxReplicas: 9, env: {LIMPET_MAX_ROOMS: 7}}
podMonitor: {tokenSecret: prometheus, labels: {release: prometheus}}
`

// objects reads the chart's files as Kubernetes does that is told to refuse what it does not know.
func objects(t *testing.T, values string) map[string]runtime.Object {
	t.Helper()
	files, err := render(load(t), valuesOf(t, values))
	if err != nil {
		t.Fatal(err)
	}
	if err := monitoringv1.AddToScheme(scheme.Scheme); err != nil {
		t.Fatal(err)
	}
	decoder := serializer.NewCodecFactory(scheme.Scheme, serializer.EnableStrict).UniversalDeserializer()
	found := map[string]runtime.Object{}
	delete(files, "route.yaml") // make test-kubernetes checks it against the Gateway API's schema
	for name, text := range files {
		for doc := range strings.SplitSeq(text, "\n---\n") {
			object, kind, err := decoder.Decode([]byte(doc), nil, nil)
			if err != nil {
				t.Errorf("%s: %v\n%s", name, err, doc)
				continue
			}
			found[kind.Kind+" "+name] = object
		}
	}
	return found
}

func TestKubernetesReadsTheChart(t *testing.T) {
	example, err := os.ReadFile(filepath.Join(chartDir, "example.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	manual, err := os.ReadFile("../docs/operations/kubernetes.md")
	if err != nil {
		t.Fatal(err)
	}
	_, told, _ := strings.Cut(string(manual), "<!-- drill: values -->\n```yaml\n")
	told, _, _ = strings.Cut(told, "```")
	for name, values := range map[string]string{"the example": string(example), "the manual's": told, "values of its own": own} {
		t.Run(name, func(t *testing.T) {
			found := objects(t, values)
			hosts, ok := found["StatefulSet hosts.yaml"].(*appsv1.StatefulSet)
			if !ok {
				t.Fatalf("no hosts in %v", slices.Collect(maps.Keys(found)))
			}
			if hosts.Spec.Replicas == nil || *hosts.Spec.Replicas != 3 {
				t.Errorf("hosts have %v replicas", hosts.Spec.Replicas)
			}
			players := found["Service common.yaml"].(*corev1.Service).Spec.Ports[0] // the file's last Service
			if players.AppProtocol == nil || *players.AppProtocol != "kubernetes.io/ws" {
				t.Errorf("the port for players does not declare WebSockets: %+v", players)
			}
			if _, ok := found["HorizontalPodAutoscaler autoscaling.yaml"]; ok != (values == own) {
				t.Errorf("an autoscaler: %v", ok)
			}
			if m, ok := found["PodMonitor podmonitor.yaml"].(*monitoringv1.PodMonitor); ok != (values == own) {
				t.Errorf("pods are monitored: %v", ok)
			} else if port := "ops"; ok && (m.Spec.PodMetricsEndpoints[0].Port == nil || *m.Spec.PodMetricsEndpoints[0].Port != port) {
				t.Errorf("Prometheus asks %+v, not the port %s", m.Spec.PodMetricsEndpoints[0], port)
			}
			rules := found["NetworkPolicy networkpolicy.yaml"].(*networkingv1.NetworkPolicy).Spec.Ingress
			if toPlayers := rules[len(rules)-1]; (len(toPlayers.From) > 0) != (values == own) {
				t.Errorf("the port for players admits %+v", toPlayers)
			}
			if _, made := found["Secret secret.yaml"]; made != (name != "the example") {
				t.Errorf("a secret is made: %v", made)
			}
		})
	}
}

// Values reach the processes as they were written, whatever YAML or a template would make of them.
func TestChartKeepsValues(t *testing.T) {
	found := objects(t, `
image: a
secret: {existing: b}
ingress: {host: "*.game.example", tlsSecret: c}
hosts: {env: {LIMPET_LARGE: 4194304, LIMPET_PART: 0.5, LIMPET_ON: true, LIMPET_REDIS: "redis://own", OWN: "no"}}
gateways: {origins: "null", trustedProxies: "fd00::", env: {LIMPET_MANY: 1000000}}
`)
	if t.Failed() {
		return
	}
	got := map[string]string{}
	for _, v := range slices.Concat(found["StatefulSet hosts.yaml"].(*appsv1.StatefulSet).Spec.Template.Spec.Containers[0].Env,
		found["Deployment gateways.yaml"].(*appsv1.Deployment).Spec.Template.Spec.Containers[0].Env) {
		if v.Name == "LIMPET_REDIS" && v.ValueFrom != nil {
			t.Error("the chart's LIMPET_REDIS is not replaced")
		}
		got[strings.TrimPrefix(v.Name, "LIMPET_")] = v.Value
	}
	for name, want := range map[string]string{
		"LARGE": "4194304", "PART": "0.5", "ON": "true", "MANY": "1000000", "ORIGINS": "null", "TRUSTED_PROXIES": "fd00::",
		"REDIS": "redis://own", "OWN": "no",
	} {
		if got[name] != want {
			t.Errorf("LIMPET_%s is %q, want %q", name, got[name], want)
		}
	}
}

// Helm deletes the keys that a values file leaves blank.
func TestChartAcceptsBlankVariables(t *testing.T) {
	objects(t, "image: a\nsecret: {existing: b}\nhosts:\n  env:\ngateways:\n  trustedProxies: ''\n  env:\n")
}

func TestChartNamesWhatItLacks(t *testing.T) {
	const enough = "image: a\nsecret: {existing: b}\ningress: {host: game.example, tlsSecret: c}\ngateways: {trustedProxies: 10.1.0.0/24}\n"
	if _, err := render(load(t), valuesOf(t, enough)); err != nil {
		t.Fatal(err)
	}
	for change, want := range map[string]string{
		`image: ""`:                   "image is required",
		`route: {host: game.example}`: "route.parentRefs",
		`secret: {clusterKey: a, opsTokens: b, redisURL: c}`: "secret.playersPEM",
		`hosts: {env: {A: {secretKeyRef: {}}}}`:              "valueFrom",
		`ingress: {host: game.example}`:                      "ingress.tlsSecret",
		`secret: {clusterKey: a}`:                            "secret.opsTokens",
		`secret: {clusterkey: a}`:                            "clusterkey",
		`gateways: {guests: true}`:                           "gateways.trustedProxies",
		`hosts: {env: {DISCORD_ID: 1234567890123456789}}`:    "DISCORD_ID in quotes",
		`hosts: {replicas: three}`:                           "/hosts/replicas",
		`gateways: {env: {MAX ROOMS: 1}}`:                    "MAX ROOMS",
	} {
		values := valuesOf(t, enough)
		maps.Copy(values, valuesOf(t, change))
		if _, err := render(load(t), values); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want a word of %q", change, err, want)
		}
	}
}

// The autoscaler asks for a metric that Prometheus' adapter makes.
func TestAdapterMakesTheMetric(t *testing.T) {
	text, err := os.ReadFile("../deploy/prometheus/adapter.yaml")
	if err != nil {
		t.Fatal(err)
	}
	var adapter struct {
		Rules []struct{ Name struct{ As string } }
	}
	if err := yaml.Unmarshal(text, &adapter); err != nil {
		t.Fatal(err)
	}
	hpa := objects(t, own)["HorizontalPodAutoscaler autoscaling.yaml"].(*autoscalingv2.HorizontalPodAutoscaler)
	if got := hpa.Spec.Metrics[0].Pods.Metric.Name; got != adapter.Rules[0].Name.As {
		t.Errorf("the autoscaler asks for %s, the adapter makes %s", got, adapter.Rules[0].Name.As)
	}
}

func TestDownloadsAndUploadsPassTheProxy(t *testing.T) {
	const values = "image: a\nsecret: {existing: b}\ngateways: {trustedProxies: 10.0.0.0/8}\ningress: {host: game.example, tlsSecret: c}\nroute: {host: game.example, parentRefs: [{name: d}]"
	for more, timeouts := range map[string]bool{"}": true, ", timeouts: null}": false} {
		files, err := render(load(t), valuesOf(t, values+more))
		if err != nil {
			t.Fatal(err)
		}
		if strings.Contains(files["route.yaml"], "\n      timeouts:\n        request: 0s") != timeouts || !strings.Contains(files["ingress.yaml"], "proxy-body-size: 32m") {
			t.Errorf("with %q:\n%s\n%s", more, files["route.yaml"], files["ingress.yaml"])
		}
	}
}

func TestHostsGetTheBucketAndItsKey(t *testing.T) {
	const secret = `{clusterKey: a, opsTokens: b, redisURL: c, playersPEM: d`
	values := valuesOf(t, "image: game:1\ngateways: {trustedProxies: \"\"}\nbackup: {to: \"s3://games/one\"}\nsecret: "+secret+"}")
	if _, err := render(load(t), values); err == nil || !strings.Contains(err.Error(), "secret.backupKey") {
		t.Errorf("without a key: %v", err)
	}
	maps.Copy(values, valuesOf(t, "secret: "+secret+", backupKey: the-key}"))
	files, err := render(load(t), values)
	if err != nil {
		t.Fatal(err)
	}
	for file, want := range map[string][]string{"hosts.yaml": {"s3://games/one", "/etc/limpet/backup.key", "ephemeral-storage: 3Gi", "memory: 2Gi"},
		"secret.yaml": {`backup.key: "the-key"`}} {
		for _, text := range want {
			if !strings.Contains(files[file], text) {
				t.Errorf("%s lacks %s", file, text)
			}
		}
	}
}
