internal import Glibc

/// An account of this host.
package struct SystemUser: Sendable {
    package let name: String
    private let userID: uid_t
    private let groupID: gid_t

    package static var isRoot: Bool { geteuid() == 0 }

    package static var effectiveID: UInt32 { geteuid() }

    /// Why the effective user cannot open the file for reading; nil if it can.
    package static func readError(of path: String) -> SystemError? {
        guard unsafe faccessat(AT_FDCWD, path, R_OK, AT_EACCESS) != 0 else { return nil }
        let code = errno
        return SystemError(call: "access \(path)", code: code)
    }

    /// nil if there is no such user. Not thread-safe.
    package init?(_ name: String) {
        guard let entry = unsafe getpwnam(name) else { return nil }
        self.name = name
        userID = unsafe entry.pointee.pw_uid
        groupID = unsafe entry.pointee.pw_gid
    }

    /// nil if no user has this number. Not thread-safe.
    package init?(id: UInt32) {
        guard let entry = unsafe getpwuid(id) else { return nil }
        self.init(unsafe String(cString: entry.pointee.pw_name))
    }

    /// Runs `body` with this user's permissions, in all threads. Only root can become another user.
    package func impersonate<Value>(_ body: () -> Value) throws(SystemError) -> Value {
        let (ownUser, ownGroup) = (geteuid(), getegid())
        guard ownUser != userID else { return body() }
        let call = "switch to the user \(name)"
        let count = try checkedByErrno(getgroups(0, nil), call)
        var ownGroups = [gid_t](repeating: 0, count: Int(count))
        _ = try checkedByErrno(unsafe getgroups(count, &ownGroups), call)
        defer {
            _ = seteuid(ownUser)
            _ = setegid(ownGroup)
            _ = unsafe setgroups(ownGroups.count, ownGroups)
        }
        _ = try checkedByErrno(unsafe initgroups(name, groupID), call)
        _ = try checkedByErrno(setegid(groupID), call)
        _ = try checkedByErrno(seteuid(userID), call)
        return body()
    }
}
