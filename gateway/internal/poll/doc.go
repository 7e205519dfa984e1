// Package poll waits for many mostly idle sockets in one goroutine. A goroutine per socket would cost a stack each, and
// a context switch per message. Go's poller watches that goroutine's epoll descriptor, because a thread that blocks in
// epoll_wait could hold the only CPU.
package poll
