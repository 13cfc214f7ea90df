// One of three nodes of a Raft group on DotNext.Net.Cluster, with its TCP transport and its WriteAheadLog. There are no snapshots.
//
//   DotNextNode --id I --data DIR --ports P0,P1,P2 [--memory private|direct|shared] [--chunk BYTES] [--block BYTES]
//
// It promises less than braft and RaftActors: the leader syncs before it answers, but a follower acknowledges first and syncs afterwards.
// No option of the log changes that in 6.12.2 (FlushOnCommit is always on). Private memory is what its documentation calls the fastest.
using System.Net;
using DotNext.Net.Cluster.Consensus.Raft;
using DotNext.Net.Cluster.Consensus.Raft.Membership;
using DotNext.Net.Cluster.Consensus.Raft.StateMachine;
using Peers;

NodeArguments arguments = new(args);
string memory = arguments.Choice("--memory", "private", "direct", "shared");
WriteAheadLog.Options storage = new()
{
    Location = arguments.Data,
    MemoryManagement = memory == "shared"
        ? WriteAheadLog.MemoryManagementStrategy.SharedMemory
        : WriteAheadLog.MemoryManagementStrategy.PrivateMemory,
    NoBuffering = memory == "direct",
    ChunkSize = arguments.Number("--chunk", 4 << 20), // The default is a file for every 4 KiB.
    ConcurrencyLevel = 1024,
};
RaftCluster.TcpConfiguration network = new(new IPEndPoint(IPAddress.Loopback, arguments.Port))
{
    ColdStart = false,
    ConfigurationStorage = null, // The members are fixed, and kept in memory.
    LowerElectionTimeout = 1000,
    UpperElectionTimeout = 2000,
    RequestTimeout = TimeSpan.FromSeconds(5),
    TransmissionBlockSize = arguments.Number("--block", 65535),
};
var members = ((InMemoryClusterConfigurationStorage<EndPoint>)network.ConfigurationStorage!).CreateInitialConfigurationBuilder();
Array.ForEach(arguments.Ports, port => members.Add(new IPEndPoint(IPAddress.Loopback, port)));
members.Build();

Counter counter = new();
await using WriteAheadLog log = new(storage, counter);
await using RaftCluster cluster = new(network) { AuditTrail = log };
await cluster.StartAsync(CancellationToken.None);
await new ControlServer(new CounterNode(cluster, log, counter)).ServeAsync(arguments.Port);
