internal import Glibc

/// Paths that mean the same from every working directory.
package enum Paths {
    /// `path` from the root. Its symbolic links stay, so they may point elsewhere later.
    package static func absolute(_ path: String) throws(SystemError) -> String {
        guard !path.hasPrefix("/") else { return path }
        let directory = try resolved(".")
        return (directory == "/" ? "" : directory) + "/" + path
    }

    /// The absolute path of an existing file, without symbolic links.
    package static func resolved(_ path: String) throws(SystemError) -> String {
        guard let result = unsafe realpath(path, nil) else {
            let code = errno
            throw SystemError(call: "resolve \(path)", code: code)
        }
        defer { unsafe free(result) }
        return unsafe String(cString: result)
    }
}
