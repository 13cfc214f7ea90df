using System.Globalization;
using Akka.Event;

namespace RaftActors.Dcf;

/// <summary>
/// The log lines of a node where DCF's users look for them: in <c>run/dcf.rlog</c> below <c>LOG_PATH</c>, and those for debugging in
/// <c>debug/dcf.dlog</c>. Their form is DCF's too.
/// </summary>
internal sealed class DcfLogFiles : IDisposable
{
    private const string Folder = "LOG_PATH";
    private const string NodeName = "INSTANCE_NAME";
    private const string MaxMegabytes = "MAX_LOG_FILE_SIZE";
    private const string MaxBackups = "LOG_BACKUP_FILE_COUNT";
    private const string NameFormat = "LOG_FILENAME_FORMAT";
    private const string FilePermission = "LOG_FILE_PERMISSION";
    private const string FolderPermission = "LOG_PATH_PERMISSION";

    private readonly string _name;
    private readonly DcfLogFile _run;
    private readonly DcfLogFile _debug;

    private DcfLogFiles(string folder, Func<string, string> param)
    {
        _name = param(NodeName) is { Length: > 0 } name ? name : "DCF";
        _run = Open("run", "dcf.rlog");
        _debug = Open("debug", "dcf.dlog");

        DcfLogFile Open(string kind, string file) => new(Path.Combine(folder, kind, file))
        {
            FilePermission = Convert.ToInt32(param(FilePermission), 8),
            FolderPermission = Convert.ToInt32(param(FolderPermission), 8),
            BackupName = param(NameFormat) == "1" ? "yyyy-MM-dd_HHmmssfff" : "yyyyMMddHHmmssfff",
            MaxBytes = () => DcfParams.Number(param(MaxMegabytes)) << 20,
            MaxBackups = () => (int)DcfParams.Number(param(MaxBackups)),
        };
    }

    /// <summary>The parameters that say how they are written.</summary>
    public static DcfParam[] Params { get; } =
    [
        DcfParam.Text(Folder, "a folder for log files; without it, none are written"),
        DcfParam.Text(NodeName, "a name for this node in the files below LOG_PATH"),
        DcfParam.Own(MaxMegabytes, 1, 1000, "M bytes", 10) with { IsReadLater = true },
        DcfParam.Own(MaxBackups, 1, 100, "older files that are kept", 10) with { IsReadLater = true },
        DcfParam.Own(NameFormat, 0, 1, "(older files are named 0: dcf_20260131235959999.rlog, 1: dcf_2026-01-31_235959999.rlog)", 0),
        Mode(FilePermission, "600", "640"),
        Mode(FolderPermission, "700", "750"),
        DcfParam.Refused("LOG_SUPPRESS_ENABLE", "repeated messages are already limited to one per raft-actors.remoting.log-interval"),
    ];

    /// <summary>Null when nobody wants files.</summary>
    /// <param name="param">The value of a parameter now.</param>
    /// <exception cref="DcfConfigurationException">The folder cannot be written.</exception>
    public static DcfLogFiles? Open(Func<string, string> param)
    {
        if (param(Folder) is not { Length: > 0 } folder)
        {
            return null;
        }

        DcfLogFiles files = new(Path.GetFullPath(folder), param);
        try
        {
            files._run.Open();
            return files;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new DcfConfigurationException($"{Folder} is \"{folder}\", which cannot be written: {e.Message}", e);
        }
    }

    /// <summary>A line that cannot be written is lost, and the next one is tried: a full disk must not stop who logs.</summary>
    public void Write(LogEvent line)
    {
        string level = line switch { Error => "ERROR", Warning => "WARN", _ => "INFO" };
        string cause = line.Cause is null ? string.Empty : $"\n{line.Cause}";
        DcfLogFile file = line is Debug ? _debug : _run;
        file.Write(string.Create(
            CultureInfo.InvariantCulture,
            $"UTC+0 {line.Timestamp:yyyy-MM-dd HH:mm:ss.fff}|{_name}|{line.Thread.ManagedThreadId}|{level}>{line.Message}{cause}\n"));
    }

    public void Dispose()
    {
        _run.Dispose();
        _debug.Dispose();
    }

    private static DcfParam Mode(string name, string owner, string group) =>
        DcfParam.Words(
            name,
            $"{owner} or {group}",
            text => text.Trim() is var mode && (mode == owner || mode == group) ? mode : null,
            _ => string.Empty,
            _ => owner);
}
