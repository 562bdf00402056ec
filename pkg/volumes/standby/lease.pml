/* The lease of one pair, as lease.go and holder.go implement it. Messages are delayed or lost at will,
   both sides restart at will, and the leader suspects the primary at any time. The disk of the primary
   can die and return. While it is dead, the marker on it cannot change. Before a reboot, the primary parks
   the pair. While the record says so, no pod may run, so that the last copy has all writes.

   TestModelOfLease checks it with Spin, and that each of the variants below fails. The model assumes that
   kelp runs on the primary, and that the clocks run equally fast. It also assumes that pods cannot write
   to a disk from which the marker cannot be read. */

#define LEASE 3 /* from the request */
#define QUIET 4 /* from the last answer */
#define VERSIONS 6

mtype = {free, armed, promoted, ended};
mtype record = free;
byte version;
bool recordParked;

/* the primary */
bool bound, marker, parked, diskDead;
byte lease, seen, turn;

/* the standby, and the transfer that promotes its copy */
bool closed, confirmed, standbyRuns;
byte quiet;

/* messages */
bool asking, answering, arming, parking, freeing, freed;
byte askAge, answerAge, armVersion, freeVersion, freeTurn, freedTurn;

#define live ((record == free || record == armed) && version < VERSIONS)

#ifdef NO_SELF_STOP
#define primaryRuns (!parked)
#else
#define primaryRuns (!parked && (!bound || lease > 0))
#endif

#ifdef ARM_WITHOUT_MARKER
#define mayArm true
#else
#define mayArm (marker || !diskDead)
#endif

active proctype world() {
	do
	:: d_step { /* time passes */
		lease = (lease > 0 -> lease - 1 : 0);
		quiet = (quiet < QUIET -> quiet + 1 : QUIET);
		askAge = (asking && askAge < LEASE -> askAge + 1 : askAge);
		answerAge = (answering && answerAge < LEASE -> answerAge + 1 : answerAge)
	}

	/* Holder.Renew and Grantor.Grant */
	:: d_step { asking = !asking; askAge = 0 }
	:: d_step { asking && !closed -> asking = false; quiet = 0; answering = true; answerAge = askAge; askAge = 0 }
	:: d_step { answering -> answering = false; answerAge = 0 }
#ifdef LEASE_FROM_ANSWER
	:: d_step { answering -> answering = false; lease = LEASE; answerAge = 0 }
#else
	:: d_step { answering -> answering = false; lease = LEASE - answerAge; answerAge = 0 }
#endif

	/* Holder.arm, Holder.Release and Stamp.Apply */
	:: d_step { seen = version }
	:: d_step { !arming && turn < 3 && mayArm -> marker = marker || !diskDead; bound = true; turn++; arming = true; armVersion = seen }
	:: d_step { arming -> arming = false; parking = false; armVersion = 0 }
#ifdef NO_VERSION
	:: d_step { arming && live -> record = armed; recordParked = parking; version++ }
#else
	:: d_step { arming && live && version == armVersion -> record = armed; recordParked = parking; version++ }
#endif
	:: d_step { bound && !freeing -> freeing = true; freeVersion = seen; freeTurn = turn }
	:: d_step { freeing -> freeing = false; freeVersion = 0; freeTurn = 0 }
	:: d_step { freeing && live && version == freeVersion -> record = free; recordParked = false; version++; freed = true; freedTurn = freeTurn }
	:: d_step { freed -> freed = false; freedTurn = 0 }
	:: d_step { freed && freedTurn == turn -> freed = false; freedTurn = 0; bound = false; marker = marker && diskDead }
	:: d_step { record == ended -> bound = false; marker = marker && diskDead }

	/* source.park and source.unpark; parked is on the disk */
	:: d_step { bound && !diskDead && !arming && turn < 3 -> parked = true; turn++; arming = true; parking = true; armVersion = seen }
#ifdef UNPARK_ON_LEASE
	:: d_step { lease > 0 -> parked = false }
#else
	:: d_step { !bound && !diskDead -> parked = false }
#endif

	:: d_step { diskDead = !diskDead }

	/* the leader */
	:: d_step { live -> record = free; recordParked = false; version++ }
	:: d_step { record == armed -> record = promoted; recordParked = false } /* also for a primary that still renews */
	:: d_step { !confirmed -> record = ended; recordParked = false } /* also gives the volume back to the primary */
	:: d_step { record == promoted -> confirmed = true }
	:: d_step { !standbyRuns -> confirmed = false } /* the transfer is undone */
	:: d_step { confirmed -> closed = true }
#ifdef NO_WAIT
	:: d_step { confirmed && closed -> standbyRuns = true }
#else
	:: d_step { confirmed && closed && quiet >= QUIET -> standbyRuns = true }
#endif

	/* restarts; marker and closed are on the disks */
	:: d_step { bound = marker; lease = 0; answering = false; answerAge = 0; freed = false; freedTurn = 0 }
#ifdef STANDBY_FORGETS
	:: d_step { quiet = 0; closed = false }
#else
	:: d_step { quiet = 0 }
#endif

	:: assert(!(primaryRuns && (standbyRuns || recordParked)))
	od
}
