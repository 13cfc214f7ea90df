using RaftActors.Remoting;

namespace RaftActors.Internal.Network.Frames;

/// <summary>What a peer frame carries. The numbers are part of the wire format and never change.</summary>
internal enum PeerFrameType : byte
{
    /// <summary>Asks for a vote or pre-vote.</summary>
    RequestVote = 1,

    /// <summary>Grants or refuses a <see cref="RequestVote"/>.</summary>
    RequestVoteReply = 2,

    /// <summary>Replicates entries, or is a heartbeat.</summary>
    AppendEntries = 3,

    /// <summary>Accepts or refuses an <see cref="AppendEntries"/>.</summary>
    AppendEntriesReply = 4,

    /// <summary>Asks a leader from which index on a read is linearizable.</summary>
    ReadIndexRequest = 5,

    /// <summary>Answers a <see cref="ReadIndexRequest"/> with the read index, or refuses it.</summary>
    ReadIndexReply = 6,

    /// <summary>Proposals that a member forwards to its leader.</summary>
    ForwardPropose = 7,

    /// <summary>The outcomes of proposals that were forwarded to the leader.</summary>
    ForwardReply = 8,

    /// <summary>A message that the application sends to the application on another member.</summary>
    UserMessage = 9,

    /// <summary>A part of a frame that was too large for the transport.</summary>
    Fragment = 10,

    /// <summary>Tells the sender of a frame that the receiving node does not run that stream.</summary>
    UnknownStream = 11,

    /// <summary>A block of a snapshot.</summary>
    SnapshotBlock = 12,

    /// <summary>Answers a <see cref="SnapshotBlock"/>.</summary>
    SnapshotBlockReply = 13,

    /// <summary>Asks a voter to campaign at once; no body.</summary>
    TimeoutNow = 14,

    /// <summary>Acknowledges a <see cref="Fragment"/>, so that its sender may send the next.</summary>
    FragmentReceived = 15,

    /// <summary>
    /// Tells which incarnation ID the sender knows for each member, and may ask the same. A member gets a new such ID whenever it starts
    /// with an empty journal, so this reveals one that has lost its disk.
    /// </summary>
    Introduction = 20,

    /// <summary>A node heartbeat: it names the members that are alive, quiesced or not, and replaces their own heartbeats.</summary>
    Quiescent = 21,

    /// <summary>Forwarded proposals that are commands of client sessions, or that manage sessions.</summary>
    ForwardSessionPropose = 16,

    /// <summary>Asks a leader whether it knows proposals that were forwarded to it; it answers with <see cref="ForwardReply"/>.</summary>
    ForwardInquiry = 18,

    /// <summary>Carries the distributed tracing contexts of proposals or entries, so that their traces continue on the receiver.</summary>
    Traces = 19,

    /// <summary>A forced recovery has taken place: the receiver has to follow it, or is excluded.</summary>
    RecoveryNotice = 17,

    /// <summary>Another frame, compressed; only for peers that have said that they read it.</summary>
    Compressed = 22,

    /// <summary>Frames of several streams in one; only over Akka.Remote, and for nodes that have shown that they read it.</summary>
    Bundle = 23,

    /// <summary>State machine versions, state hashes, skipped entries and rebuilds.</summary>
    Replica = 29,
}
