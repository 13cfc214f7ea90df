using System.Runtime.CompilerServices;
using RaftActors;

// Programs that were compiled against release 0.3.0 or earlier look for these types in this assembly.
[assembly: TypeForwardedTo(typeof(FormerNameAttribute))]
[assembly: TypeForwardedTo(typeof(RaftActorsException))]
[assembly: TypeForwardedTo(typeof(RaftSerializationException))]
[assembly: TypeForwardedTo(typeof(RemovedMemberAttribute))]
