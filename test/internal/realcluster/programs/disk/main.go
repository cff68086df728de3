// Command disk is the part of the lab's CSI driver that runs on each node. A disk is a folder that all machines see.
//
//	disk DRIVER NODE
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"net"
	"os"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"golang.org/x/sys/unix"
	"google.golang.org/grpc"
	registration "k8s.io/kubelet/pkg/apis/pluginregistration/v1"
)

// The kubelet looks for new drivers in this folder.
const registry = "/var/lib/kubelet/plugins_registry"

const socket = registry + "/disk.sock"

// folderKey names the folder of a disk in the attachmentMetadata of its VolumeAttachment. So only a node with an attachment can mount the disk.
const folderKey = "folder"

func main() {
	if len(os.Args) != 3 {
		log.Fatal("usage: disk DRIVER NODE")
	}
	log.Fatal(serve(&driver{name: os.Args[1], node: os.Args[2]}))
}

func serve(d *driver) error {
	if err := os.MkdirAll(registry, 0o755); err != nil {
		return err
	}
	listener, err := net.Listen("unix", socket)
	if err != nil {
		return err
	}
	server := grpc.NewServer()
	csi.RegisterNodeServer(server, d)
	registration.RegisterRegistrationServer(server, d)
	return server.Serve(listener)
}

type driver struct {
	csi.UnimplementedNodeServer
	registration.UnimplementedRegistrationServer

	name, node string
}

func (d *driver) GetInfo(context.Context, *registration.InfoRequest) (*registration.PluginInfo, error) {
	return &registration.PluginInfo{Type: registration.CSIPlugin, Name: d.name, Endpoint: socket, SupportedVersions: []string{"1.0.0"}}, nil
}

func (*driver) NotifyRegistrationStatus(_ context.Context, status *registration.RegistrationStatus) (*registration.RegistrationStatusResponse, error) {
	if !status.PluginRegistered {
		log.Print("the kubelet has refused the driver: ", status.Error)
	}
	return &registration.RegistrationStatusResponse{}, nil
}

func (d *driver) NodeGetInfo(context.Context, *csi.NodeGetInfoRequest) (*csi.NodeGetInfoResponse, error) {
	return &csi.NodeGetInfoResponse{NodeId: d.node}, nil
}

func (*driver) NodeGetCapabilities(context.Context, *csi.NodeGetCapabilitiesRequest) (*csi.NodeGetCapabilitiesResponse, error) {
	return &csi.NodeGetCapabilitiesResponse{}, nil
}

func (*driver) NodePublishVolume(_ context.Context, r *csi.NodePublishVolumeRequest) (*csi.NodePublishVolumeResponse, error) {
	folder := r.PublishContext[folderKey]
	if folder == "" {
		return nil, fmt.Errorf("disk %s is not attached to this node", r.VolumeId)
	}
	err := os.Mkdir(r.TargetPath, 0o750)
	if errors.Is(err, os.ErrExist) {
		// The kubelet may repeat a call.
		err = unmount(r.TargetPath)
	}
	if err != nil {
		return nil, err
	}
	return &csi.NodePublishVolumeResponse{}, unix.Mount(folder, r.TargetPath, "", unix.MS_BIND, "")
}

func (*driver) NodeUnpublishVolume(_ context.Context, r *csi.NodeUnpublishVolumeRequest) (*csi.NodeUnpublishVolumeResponse, error) {
	if err := unmount(r.TargetPath); err != nil {
		return nil, err
	}
	if err := os.Remove(r.TargetPath); err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, err
	}
	return &csi.NodeUnpublishVolumeResponse{}, nil
}

// unmount succeeds if nothing is mounted at the path afterwards.
func unmount(path string) error {
	err := unix.Unmount(path, 0)
	if errors.Is(err, unix.EINVAL) || errors.Is(err, unix.ENOENT) {
		return nil
	}
	return err
}
