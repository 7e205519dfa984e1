//go:build linux

#include "textflag.h"

// func gettime() uintptr
TEXT ·gettime(SB), NOSPLIT, $0-8
	LEAQ shifted<>(SB), AX
	MOVQ AX, ret+0(FP)
	RET

// shifted is C's int clock_gettime(clockid_t, struct timespec *): the system call,
// with off added to the seconds of clock 0, which is the wall's.
TEXT shifted<>(SB), NOSPLIT|NOFRAME, $0
	MOVL $228, AX
	SYSCALL
	TESTL DI, DI
	JNE  done
	MOVQ ·off(SB), CX
	ADDQ CX, 0(SI)
done:
	RET
