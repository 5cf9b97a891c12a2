package kubernetes

import (
	"encoding/json"
	"fmt"
	"strings"
)

// LoadImage gives the machine the image in a file, as if it had pulled that image.
func (m *Machine) LoadImage(file string) {
	m.t.Helper()
	m.Shell.Run("ctr --namespace k8s.io images import " + file)
}

// TagImage gives a loaded image, such as "fastqueue:v1", a further name with a registry.
func (m *Machine) TagImage(image, name string) {
	m.t.Helper()
	m.Shell.Run("ctr --namespace k8s.io images tag docker.io/library/" + image + " " + name)
}

// LoadPrograms gives the machine an image with programs from the PATH and their libraries, so that
// no test needs a registry.
func (m *Machine) LoadPrograms(image string, entrypoint []string, programs ...string) {
	m.t.Helper()
	dir := m.t.TempDir()
	command, err := json.Marshal(entrypoint)
	must(m.t, err)
	m.Shell.Run(fmt.Sprintf(`cd %s && umask 022 && mkdir -p root/bin
		for name in %s; do
			program=$(type -P $name)
			cp "$program" root/bin
			for library in $(ldd "$program" | grep -o '/\S*'); do cp --parents "$library" root; done
		done
		buildah() { command buildah --root "$PWD/storage" --runroot "$PWD/run" --storage-driver vfs "$@"; }
		container=$(buildah from scratch)
		buildah copy $container root /
		buildah config --env PATH=/bin --entrypoint '%s' $container
		buildah commit --format docker $container docker-archive:image.tar:%s`,
		dir, strings.Join(programs, " "), command, image))
	m.LoadImage(dir + "/image.tar")
}
