package rooms

import "fmt"

// SeatUser gives a user a seat in a room of a kind with [Kind.UserSeats], although she has
// not come yet, and returns her member. If she has a seat already, it returns that.
//
// The member is disconnected, and the game can fill its entries of [Own] fields at once. When
// she joins, she gets that seat: neither [OnJoin] nor [OnAdmit] runs, and [Dropper.Back] is
// called. SeatUser ignores the room's lock. It returns a [*Refusal] if user is empty or too
// long, or if no seat is free; errors.Is then finds [ErrFull].
//
// Limpet does not check that the user exists. Until she has come, a message from this room
// does not create her [UserRoom].
func SeatUser(r Room, user string) (Member, error) {
	s, ok := r.(interface {
		SeatUser(user string) (Member, error)
	})
	if !ok {
		return nil, fmt.Errorf("seat a user: %T does not support that", r)
	}
	return s.SeatUser(user)
}

// MemberOf returns a user's member, or nil if she has none. In a kind without
// [Kind.UserSeats], each of her tabs is a member, and MemberOf returns the first.
func MemberOf(r Room, user string) Member {
	if s, ok := r.(interface{ MemberOf(user string) Member }); ok {
		return s.MemberOf(user)
	}
	for m := range r.Members { // a fake Room
		if m.User() == user && user != "" {
			return m
		}
	}
	return nil
}
