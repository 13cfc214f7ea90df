using RaftActors.Analyzers.Graph;

namespace RaftActors.Analyzers.Checks;

/// <summary>The members of the framework and of common libraries that give each member of a stream another result.</summary>
internal sealed class KnownApis(CallGraph graph)
{
    private const string OfNode =
        " depends on the node, and may have changed before a replay. Put the value into a command, and keep it in the state";

    // A type stands for all of its members and those of its subtypes, unless a member has an entry of its own.
    private static readonly Dictionary<string, Rule> Rules = new (Rule Rule, string Namespace, string Names)[]
    {
        (Rule.Clock, "System", "DateTime.Now DateTime.UtcNow DateTime.Today DateTimeOffset.Now DateTimeOffset.UtcNow"),
        (Rule.Clock, "System", "TimeProvider.GetUtcNow TimeProvider.GetLocalNow TimeProvider.GetTimestamp TimeProvider.GetElapsedTime"),
        (Rule.Clock, "System", "Environment.TickCount Environment.TickCount64"),
        (Rule.Clock, "System.Diagnostics.Stopwatch", "Elapsed ElapsedMilliseconds ElapsedTicks GetTimestamp GetElapsedTime"),
        (Rule.Clock, "Microsoft.Extensions.Internal", "ISystemClock SystemClock"),
        (Rule.Clock, "NodaTime", "IClock SystemClock.GetCurrentInstant ZonedClock"),
        (Rule.Clock, "Akka.Actor", "ITimeProvider"),
        (Rule.Clock, "RaftActors", "ReplicatedClock.Now ReplicatedClock.Ahead"),
        (Rule.Guid, "System", "Guid.NewGuid Guid.CreateVersion7 Ulid.NewUlid"),
        (Rule.Random, "System", "Security.Cryptography.RandomNumberGenerator IO.Path.GetRandomFileName Linq.Enumerable.Shuffle"),
        (Rule.HashCode, "System", "HashCode.Combine HashCode.ToHashCode"),
        (Rule.Environment, "System", "Environment OperatingSystem AppContext AppDomain GC"),
        (Rule.Environment, "System.Diagnostics", "Process Debugger.IsAttached"),
        (Rule.Environment, "System", "Runtime.InteropServices.RuntimeInformation Threading.Thread.CurrentThread Net.Dns.GetHostName"),
        (Rule.Environment, "System", "TimeZoneInfo.Local TimeZoneInfo.FindSystemTimeZoneById TimeZoneInfo.TryFindSystemTimeZoneById"),
        (Rule.Environment, "System", "TimeZoneInfo.ConvertTimeBySystemTimeZoneId TimeProvider.LocalTimeZone"),
        (Rule.Environment, "System", "DateTime.ToLocalTime DateTimeOffset.ToLocalTime DateTimeOffset.LocalDateTime"),
        (Rule.Environment, "System.IO.Path", "GetTempPath GetFullPath"),
        (Rule.Environment, "Microsoft.Extensions.Configuration", "IConfiguration ConfigurationBinder ConfigurationExtensions"),
        (Rule.Environment, "Microsoft.Extensions", "Hosting.IHostEnvironment Hosting.HostEnvironmentEnvExtensions Options.IOptionsMonitor"),
        (Rule.Environment, "Microsoft.Extensions.Caching.Memory", "IMemoryCache MemoryCache CacheExtensions"),
        (Rule.Environment, "Microsoft.AspNetCore.Http", "IHttpContextAccessor HttpContextAccessor"),
        (Rule.Environment, "System", "Threading.Thread.CurrentPrincipal Security.Claims.ClaimsPrincipal.Current"),
        (Rule.Environment, "System.Diagnostics.Activity", "Id RootId SpanId TraceId"),
        (Rule.None, "System.Environment", "FailFast"),
        (Rule.None, "System.GC", "AllocateArray AllocateUninitializedArray Collect KeepAlive SuppressFinalize"),
        (Rule.IO, "System.IO", "File Directory FileSystemInfo DriveInfo FileStream RandomAccess Path.Exists Path.GetTempFileName"),
        (Rule.IO, "System.IO", "Compression.ZipFile MemoryMappedFiles.MemoryMappedFile Pipes.PipeStream"),
        (Rule.IO, "System", "Console.In Console.Read Console.ReadKey Console.ReadLine Diagnostics.Process.Start Data.Common.DbDataSource"),
        (Rule.IO, "System.Net", "Dns WebClient WebRequest Mail.SmtpClient Sockets.Socket Sockets.TcpClient Sockets.UdpClient"),
        (Rule.IO, "System.Net.Http", "HttpMessageInvoker Json.HttpClientJsonExtensions"),
        (Rule.IO, "Microsoft.Extensions.Caching.Distributed", "IDistributedCache DistributedCacheExtensions"),
        (Rule.IO, "Microsoft.EntityFrameworkCore", "DbContext DbSet"),
        (Rule.Tasks, "System.Threading", "Thread.Start Thread.Sleep Thread.Join Timer ThreadPool PeriodicTimer Tasks.Parallel"),
        (Rule.Tasks, "System.Threading.Tasks.Task", "Start Wait WaitAll WaitAny Result GetAwaiter IsCompleted"),
        (Rule.Tasks, "System.Threading", "Tasks.ValueTask.Result CancellationTokenSource.CancelAfter"),
        (Rule.Tasks, "System", "Linq.ParallelEnumerable.AsParallel Timers.Timer TimeProvider.CreateTimer"),
    }
        .SelectMany(group => group.Names.Split(' ').Select(name => (Name: $"{group.Namespace}.{name}", group.Rule)))
        .ToDictionary(entry => entry.Name, entry => entry.Rule, StringComparer.Ordinal);

    private readonly Dictionary<ISymbol, Rule> _known = new(SymbolEqualityComparer.Default);

    public static bool IsAsynchronous(IMethodSymbol method) => method.IsAsync
        || (method.ReturnType is { Name: "Task" or "ValueTask" } task && task.Namespace() == "System.Threading.Tasks"
            && method.Name is not ("FromResult" or "FromException" or "FromCanceled"));

    public Finding? Check(IOperation operation, Routine routine)
    {
        if (operation.Type.Is("System.Random"))
        {
            return IsUnseeded(operation) ? new Finding(Rule.Random, operation, operation.Quote()) : null;
        }

        if (LocalZone.Check(operation, graph) is { } local)
        {
            return local;
        }

        if (operation.Member() is not { } member || operation.ConstantValue.HasValue)
        {
            return null;
        }

        Rule rule = RuleOf(member.OriginalDefinition);
        if (rule == Rule.None)
        {
            rule = operation switch
            {
                IInvocationOperation { TargetMethod.Name: "GetHashCode" } call when IsSeeded(call) => Rule.HashCode,
                IInvocationOperation call when IsAsynchronous(call.TargetMethod) => Rule.Tasks,
                IObjectCreationOperation when OpensSomething((IMethodSymbol)member) => Rule.IO,
                _ => Rule.None,
            };
        }

        // A constructor that reads its configuration is as good as one that gets the values as arguments.
        bool isSetting = routine.Kind == RoutineKind.InitialValue && rule == Rule.Environment && member.IsIn("Microsoft.Extensions");

        // In FetchAsync().Result, the call is what has to go.
        bool waitsForCall = rule == Rule.Tasks
            && (operation.Container() ?? (operation as IInvocationOperation)?.Instance) is IInvocationOperation inner
            && IsAsynchronous(inner.TargetMethod);
        return rule == Rule.None || isSetting || waitsForCall ? null
            : new Finding(rule, operation, member.Title() + (rule == Rule.Environment ? OfNode : ""));
    }

    private Rule RuleOf(ISymbol member)
    {
        if (!_known.TryGetValue(member, out Rule rule))
        {
            _known[member] = rule = member.ContainingType.AndBases()
                .SelectMany(type => new[] { $"{type.FullName()}.{member.Name}", type.FullName() })
                .Where(Rules.ContainsKey).Select(name => Rules[name]).FirstOrDefault();
        }

        return rule;
    }

    // A generator in a field is reported where it is used. Even with a seed, its position is in no snapshot.
    private static bool IsUnseeded(IOperation random) => random switch
    {
        IObjectCreationOperation { Arguments.IsEmpty: true } creation =>
            creation.User() is not (IFieldInitializerOperation or IPropertyInitializerOperation)
                and not IAssignmentOperation { Target: IMemberReferenceOperation },
        IMemberReferenceOperation or IParameterReferenceOperation { Parameter.ContainingSymbol: IMethodSymbol { Name: ".ctor" } } =>
            random.IsRead()
            && random.User() is not (ISymbolInitializerOperation or IAssignmentOperation { Target: IMemberReferenceOperation }),
        _ => false,
    };

    private bool IsSeeded(IInvocationOperation call)
    {
        // The application's own override is analyzed like any other method.
        if (graph.IsOwn(call.TargetMethod) && !call.TargetMethod.IsImplicitlyDeclared)
        {
            return false;
        }

        ITypeSymbol? type = (call.Arguments.FirstOrDefault()?.Value ?? call.Instance)?.Unconverted().Type.WithoutNullable();
        bool isOverridden = call.Arguments.IsEmpty && type is not null && graph.IsOwn(type)
            && type.GetMembers("GetHashCode").Any(method => !method.IsImplicitlyDeclared);
        return !isOverridden && !type.IsInteger() && !type.Is("System.Guid") && type?.TypeKind != TypeKind.Enum
            && type?.SpecialType is not (SpecialType.System_Boolean or SpecialType.System_Char);
    }

    private static bool OpensSomething(IMethodSymbol constructor) => constructor.ContainingType.Is("System.Data.Common.DbConnection")
        || (constructor.ContainingType.FullName() is "System.IO.StreamReader" or "System.IO.StreamWriter"
            && constructor.Parameters.FirstOrDefault()?.Type.IsString() == true);
}
