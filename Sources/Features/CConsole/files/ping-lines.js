// What a host pastes to report a job by pings. Each `url` is a job's, and has no character that ends a quoted text.

/**
 * A line of a crontab. `\%` is a percent sign both for cron and for the shell. With `rid`, a repeated request stores nothing.
 * @param {string} url
 */
export const cronLine = (url) => [
  "30 2 * * * r=$(uuidgen 2>/dev/null || cat /proc/sys/kernel/random/uuid)",
  `p() { tail -c 10000 | curl -fsS -m 10 --retry 3 -o /dev/null --data-binary @- "${url}/$1?rid=$r"; }`,
  "p start </dev/null", "o=$(/usr/local/bin/backup 2>&1)", "c=$?", 'printf \\%s "$o" | p $c',
].join("; ");

/**
 * A script that uses only what Windows PowerShell 5.1 has. Exit codes on Windows go beyond the 255 of a ping.
 * A cmdlet's error fails the job; a program's text on standard error does not.
 * @param {string} url
 */
export const powerShellScript = (url) => `$job = { & 'C:\\Jobs\\backup.exe' }
$rid = [guid]::NewGuid()
function Send-Ping($what, $text) {
  $body = [Text.Encoding]::UTF8.GetBytes($text.Substring([Math]::Max(0, $text.Length - 10000)))
  foreach ($try in 1..3) {
    try { return Invoke-RestMethod "${url}/$($what)?rid=$rid" -Method Post -Body $body -TimeoutSec 10 | Out-Null }
    catch { Write-Warning $_; Start-Sleep 1 }
  }
}
Send-Ping start ''
try { $global:LASTEXITCODE = 0; $all = & $job 2>&1; $code = $LASTEXITCODE } catch { $all = "$_"; $code = 1 }
$errors = @($all | Where-Object { $_ -is [Management.Automation.ErrorRecord] -and $_.FullyQualifiedErrorId -notlike 'NativeCommandError*' })
if ($errors.Count -and -not $code) { $code = 1 }
$out = $all | Out-String
if ($code -in 0..255) { Send-Ping $code $out } else { Send-Ping fail "$out Exit code $code" }
exit $code`;

/** @param {string} url */
export const borgmaticSettings = (url) => `hooks:
  healthchecks:
    ping_url: ${url}`;
