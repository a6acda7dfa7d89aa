/// The byte that begins each optional section of a state table. The number is stored.
enum StateSection: UInt8 {
    case sinkHistories = 3
    case alerts = 4
    case retentionSetting = 8
    case expiry = 20
    case anchors = 40
    case signingKey = 41
    case caseHolds = 52
    case monitors = 60
    case tokenExpiries = 61
    case inheritedKey = 62
    case coverage = 63
    case erasureOwners = 75
    case quietTimes = 105
    case unjudgedPeriods = 160
    case pastDismissals = 161
    case monitorsWithoutRoom = 70
    case dismissalApplications = 71
    case lastUses = 80
    case targets = 90
    case notices = 130
    case signIn = 120
    case mailServer = 140
    case findings = 150
    case backups = 162
    case invitations = 163
}
