package record

// LaunchFault is a value of AnnotationLaunchFault.
type LaunchFault string

// Why an attempt got no new node.
const (
	NotLaunched LaunchFault = "notLaunched" // Karpenter or the cloud launched none
	NotJoined   LaunchFault = "notJoined"   // it did not register, or could not take pods
)
