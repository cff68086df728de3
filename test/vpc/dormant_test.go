package vpc

import (
	"os"
	"path/filepath"
	"strings"
	"time"
)

const startsWithAddress = "startsWithAddress: true, "

// beginWithDormantStandby returns a function that waits for onAcquire on a host, and then starts its service as that command would.
func (r *rig) beginWithDormantStandby() (startOnAcquire func(*Host)) {
	commands, await := r.recordCommands()
	r.b.StopService()
	r.begin(service + startsWithAddress + commands + pair)
	return func(h *Host) {
		await(h, "acquired")
		h.StartService()
		r.WaitForHolder(h)
	}
}

// the standby gets its chance, and the address does not go back to the host that has failed.
func dormantStandbyAndDeadService(r *rig) {
	startOnAcquire := r.beginWithDormantStandby()
	r.a.StopService()
	startOnAcquire(r.b)
	r.says(r.b, "doctor", "cannotTakeOver +a ")
	r.says(r.b, "drain b", "b keeps its addresses")
	r.b.StopService()
	r.staysOn(r.b, 3*time.Second)
	r.startAgents(r.a) // after a repair
	startOnAcquire(r.a)
}

//
func dormantStandbyAndShutdown(r *rig) {
	startOnAcquire := r.beginWithDormantStandby()
	handedOver := make(chan error, 1)
	go func() {
		_, err := r.a.tryCommand("handover")
		handedOver <- err
	}()
	startOnAcquire(r.b)
	r.must(<-handedOver)
	r.says(r.b, "status", "held +b +2 ")
}

//
func standbyShutsDown(r *rig) {
	r.begin(service + pair)
	r.b.Command("handover")
	r.says(r.a, "explain 10.0.1.50", "shutting down")
	r.says(r.a, "drain a", "a keeps its addresses.*b: it is shutting down")
	r.says(r.a, "handover", "a keeps addresses")
	r.staysOn(r.a, time.Second)
}

// checksAddress is a pool whose health check, on a standby, would reach the holder.
var checksAddress = strings.Replace(service, "127.0.0.1:8404/health", "10.0.1.50/", 1)

// a standby does not take the death of the holder's service for that of its own, also if it was the holder before.
func checkOfTheAddress(r *rig) {
	r.begin(checksAddress + "onAcquire: [/bin/true], " + pair)
	r.ip("a", "addr del 10.0.1.50/32 dev lo")
	r.staysOn(r.a, 3*time.Second)
	r.a.Command("drain", "a", "--wait")
	r.a.Command("undrain", "a")
	r.staysOn(r.b, 3*time.Second)
	for _, h := range r.Hosts {
		r.says(h, "doctor", "nothing is wrong")
	}
	r.b.SetFrozen(true) // so that the standby would be the first to notice
	r.b.StopService()
	time.Sleep(2 * time.Second)
	r.b.SetFrozen(false)
	r.WaitForHolder(r.a)
}

// an answer of the holder does not make a standby healthy.
func checkOfTheAddressAndSickStandby(r *rig) {
	r.b.StopService()
	r.begin(checksAddress + pair)
	r.staysOn(r.a, 3*time.Second)
	r.a.Agent.Stop()
	r.staysOn(r.a, afterLease)
	r.says(r.b, "doctor", "rule mayStillServe")
	r.b.StartService()
	r.a.Die()
	r.WaitForHolder(r.b)
}

// something that the service needs on all hosts is away for a while.
func startFailsAtFirst(r *rig) {
	commands, await := r.recordCommands()
	away := filepath.Join(r.dir, "away")
	r.b.StopService()
	r.begin(service + startsWithAddress + strings.Replace(commands, "echo acquired", "test ! -e "+away+" && echo acquired", 1) + pair)
	await(r.a, "acquired")
	r.must(os.WriteFile(away, nil, 0o600))
	r.a.StopService()
	r.says(r.b, "doctor", "(?s)notServed.*commandFails")
	r.must(os.Remove(away))
	await(r.b, "acquired")
	r.b.StartService()
	r.WaitForHolder(r.b)
}
