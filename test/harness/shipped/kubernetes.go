package shipped

import (
	"fmt"
	"path"
	"path/filepath"
	"slices"
)

// object is what tests read of Kubernetes' objects.
type object struct {
	Kind     string
	Metadata struct{ Name string }
	Data     map[string]string
	Spec     struct {
		Replicas    int
		ServiceName string
		Template    struct {
			Metadata struct{ Labels map[string]string }
			Spec     pod
		}
		Ingress []struct { // of a NetworkPolicy
			From  []any
			Ports []struct{ Port string }
		}
	}
}

type pod struct {
	Containers []container
	Volumes    []struct {
		Name   string
		Secret *struct{ Items []struct{ Key, Path string } }
	}
}

type container struct {
	Command, Args []string
	EnvFrom       []struct{ ConfigMapRef struct{ Name string } }
	Env           []struct {
		Name, Value string
		ValueFrom   struct {
			FieldRef     struct{ FieldPath string }
			SecretKeyRef struct{ Key string }
		}
	}
	VolumeMounts    []struct{ Name, MountPath string }
	ReadinessProbe  struct{ HTTPGet struct{ Path string } }
	SecurityContext struct{ Capabilities struct{ Add []string } }
	Ports           []struct {
		Name          string
		ContainerPort int
	}
}

// Pods returns the containers of a directory's StatefulSets and Deployments. Each pod is at the address that its name
// has. What is made are the keys of the one Secret.
func Pods(dir string, addr func(name string) string, made Made) (all []Process, err error) {
	files, err := filepath.Glob(filepath.Join(dir, "*.yaml"))
	if err != nil {
		return nil, err
	}
	objects, err := Documents[object](files...)
	if err != nil {
		return nil, err
	}
	configs := map[string]map[string]string{}
	var open []string // names of ports
	for _, o := range objects {
		switch o.Kind {
		case "ConfigMap":
			configs[o.Metadata.Name] = o.Data
		case "NetworkPolicy":
			for _, rule := range o.Spec.Ingress {
				for _, p := range rule.Ports {
					open = append(open, p.Port)
				}
			}
		}
	}
	for _, o := range objects {
		if o.Kind != "StatefulSet" && o.Kind != "Deployment" {
			continue
		}
		for i := range o.Spec.Replicas {
			name := fmt.Sprintf("%s-%d", o.Metadata.Name, i)
			p := o.Spec.Template.Spec.process(name, addr(name), configs, made)
			p.Service = o.Spec.ServiceName
			for _, port := range o.Spec.Template.Spec.Containers[0].Ports {
				if slices.Contains(open, port.Name) {
					p.Open = append(p.Open, fmt.Sprint(port.ContainerPort))
				}
			}
			all = append(all, p)
		}
	}
	return all, nil
}

func (p pod) process(name, addr string, configs map[string]map[string]string, made Made) Process {
	c := p.Containers[0]
	out := Process{Name: name, Addr: addr, Argv: append(c.Command[:1:1], c.Args...), Env: map[string]string{},
		Files: map[string]string{}, Ready: c.ReadinessProbe.HTTPGet.Path,
		LowPorts: slices.Contains(c.SecurityContext.Capabilities.Add, "NET_BIND_SERVICE")}
	for _, from := range c.EnvFrom {
		for k, v := range configs[from.ConfigMapRef.Name] {
			out.Env[k] = v
		}
	}
	fields := map[string]string{"metadata.name": name, "status.podIP": addr}
	for _, e := range c.Env {
		out.Env[e.Name] = e.Value + fields[e.ValueFrom.FieldRef.FieldPath] + made[e.ValueFrom.SecretKeyRef.Key]
	}
	for _, v := range p.Volumes {
		for _, m := range c.VolumeMounts {
			if v.Secret == nil || m.Name != v.Name {
				continue
			}
			for _, item := range v.Secret.Items {
				out.Files[path.Join(m.MountPath, item.Path)] = made[item.Key]
			}
			if len(v.Secret.Items) == 0 {
				for key, text := range made {
					out.Files[path.Join(m.MountPath, key)] = text
				}
			}
		}
	}
	return out
}
