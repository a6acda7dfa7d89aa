/// The member `reason` of a refusal (docs/reference/errors.md).
package enum RefusalReason: String, CaseIterable, Sendable {
    case damaged
    case upgradeUnfinished = "upgrade-unfinished"
    case olderRelease = "older-release"
    case disksFull = "disks-full"
    case overloaded
    case queryMemory = "query-memory"
}
