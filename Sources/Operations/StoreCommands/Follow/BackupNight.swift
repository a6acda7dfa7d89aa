import Linux

/// The schedule of nightly backups that no timer starts.
package enum BackupNight {
    /// 04:30 in local time. Earlier times are skipped or repeated when daylight saving time changes.
    private static let startSecond: Int = 16_200

    /// A number that rises by one when a backup is due. `second` counts from 1970.
    package static func number(at second: Int, delaySeconds: Int = 0) -> Int {
        let local = second + Clock.secondsAheadOfUTC(at: Int64(second) * 1_000_000)
        return (local - startSecond - delaySeconds) / 86_400
    }

    package static func tonight(delaySeconds: Int = 0) -> Int {
        number(at: Int(Clock.wallMicroseconds() / 1_000_000), delaySeconds: delaySeconds)
    }
}
