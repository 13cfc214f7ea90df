IDistributedApplicationBuilder builder = DistributedApplication.CreateBuilder(args);

// Without the launch profile, which is the single development node. appsettings.Production.json has the addresses and the folders.
foreach ((int id, int port) in new[] { (1, 5001), (2, 5002), (3, 5003) })
{
    builder.AddProject<Projects.Node>($"node{id}", launchProfileName: null)
        .WithArgs("--environment=Production", $"--Raft:NodeId={id}")
        .WithHttpEndpoint(port, isProxied: false);
}

builder.Build().Run();
