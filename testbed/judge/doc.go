// Package judge has what both simulations, sim and coresim, are judged by. It shares no code with the product.
//
// A world records what has happened to each broker (record.go). Its simulated brokers, its network and its ZooKeeper write that record,
// and no fault does, so a new kind of fault needs no change of a judge. The rules for lost records (losses.go) and for waits (waits.go)
// read it. leaderless.go has the bound that no series of waits may exceed, and reports.go judges what Baton says about losses. Each message
// has a class (classes.go). open_faults.go lists the faults of Baton that seeds still find.
package judge
