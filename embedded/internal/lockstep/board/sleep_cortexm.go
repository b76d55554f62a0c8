//go:build tinygo && cortexm

package main

import "device/arm"

var interrupt uint32 // that of the serial line

// listen lets an interrupt end a sleep without running its handler.
func listen(number uint32) {
	interrupt = number
	arm.AsmFull("cpsid i", nil)
	arm.NVIC.ISER[number/32].Set(1 << (number % 32))
}

// sleep waits until a byte may have come.
func sleep() {
	arm.NVIC.ICPR[interrupt/32].Set(1 << (interrupt % 32))
	if !received() {
		arm.Asm("wfi")
	}
}
