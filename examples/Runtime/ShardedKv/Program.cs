using ShardedKv;
using ShardedKv.Demo;

// With "server" this is one server; otherwise the demonstration, which starts four of them.
return args is ["server", .. var settings] ? await ShardServer.RunAsync(settings) : await ShardingDemo.RunAsync(args);
