/// When something happens: by the clock that only runs on, and by the one on the wall.
package struct Moment: Sendable {
    package let now: Instant
    package let wall: Timestamp

    package init(now: Instant, wall: Timestamp) {
        self.now = now
        self.wall = wall
    }
}
