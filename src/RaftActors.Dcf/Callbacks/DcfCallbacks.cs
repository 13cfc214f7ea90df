using RaftActors.Protocol;

namespace RaftActors.Dcf;

/// <summary>A write that the leader accepted is committed (DCF: <c>dcf_register_after_writer</c>).</summary>
/// <param name="stream">The stream.</param>
/// <param name="index">The index of the entry.</param>
/// <param name="buffer">The bytes written; valid after the call too.</param>
/// <param name="key">The key that came with the write.</param>
/// <param name="error">0; a write that failed is reported to its writer and never called back.</param>
public delegate void AfterWriter(StreamId stream, LogIndex index, ReadOnlyMemory<byte> buffer, ulong key, int error);

/// <summary>An entry is committed on a follower (DCF: <c>dcf_register_consensus_notify</c>).</summary>
/// <param name="stream">The stream.</param>
/// <param name="index">The index of the entry.</param>
/// <param name="buffer">The bytes, the same as on the leader.</param>
/// <param name="key">The key that came with the write.</param>
public delegate void ConsensusNotify(StreamId stream, LogIndex index, ReadOnlyMemory<byte> buffer, ulong key);

/// <summary>
/// This node is promoted or demoted (DCF: <c>dcf_register_status_notify</c>). <see cref="Role.Leader"/>: it leads, and was given everything
/// that was committed before. <see cref="Role.Follower"/>: it no longer leads.
/// Candidacies are not reported.
/// </summary>
/// <param name="stream">The stream.</param>
/// <param name="newRole">The role now.</param>
public delegate void StatusNotify(StreamId stream, Role newRole);

/// <summary>The stream has a new leader (DCF: <c>dcf_register_election_notify</c>).</summary>
/// <param name="stream">The stream.</param>
/// <param name="newLeader">The leader; none while there is none.</param>
public delegate void ElectionNotify(StreamId stream, NodeId newLeader);

/// <summary>A message from another node's application has arrived (DCF: <c>dcf_register_msg_proc</c>).</summary>
/// <param name="stream">The stream.</param>
/// <param name="source">The node that sent it.</param>
/// <param name="buffer">The bytes; valid after the call too.</param>
public delegate void MsgProc(StreamId stream, NodeId source, ReadOnlyMemory<byte> buffer);

/// <summary>Something went wrong that the application should know (DCF: <c>dcf_register_exception_report</c>).</summary>
/// <param name="stream">The stream.</param>
/// <param name="exception">What happened.</param>
public delegate void ExceptionReport(StreamId stream, Exception exception);

/// <summary>
/// A line for the log (DCF: <c>dcf_register_log_output</c>). It goes to Akka's loggers too, unless <c>akka.loggers</c> is empty.
/// </summary>
/// <param name="level">The severity.</param>
/// <param name="source">The log source.</param>
/// <param name="message">The line.</param>
/// <param name="cause">What went wrong, if anything.</param>
public delegate void LogOutput(Akka.Event.LogLevel level, string source, string message, Exception? cause);

/// <summary>
/// Decrypts the password of the private key (DCF: <c>dcf_register_decrypt_pwd</c>), which <c>SSL_PWD_CIPHERTEXT</c> gives in the
/// application's own cipher.
/// </summary>
/// <param name="cipherText">The value of the parameter.</param>
/// <returns>The password.</returns>
public delegate string DecryptPwd(string cipherText);

/// <summary>
/// Prepares a thread for the application's code (DCF: <c>dcf_register_thread_memctx_init</c>): called once on each thread that calls
/// callbacks, before the first of them.
/// </summary>
public delegate void ThreadMemctxInit();

/// <summary>
/// Writes the whole state of the application, for a node that lacks entries (<see cref="Dcf.FetchStateAsync"/>). Not a part of DCF, where
/// every application does this its own way.
/// </summary>
/// <param name="stream">The stream.</param>
/// <param name="destination">Where to write.</param>
/// <param name="cancellationToken">Cancelled when the node stops.</param>
/// <returns>The index of the last entry that the written state includes.</returns>
public delegate Task<LogIndex> StateSource(StreamId stream, Stream destination, CancellationToken cancellationToken);
