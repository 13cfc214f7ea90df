using System.Security.Cryptography;

IDistributedApplicationBuilder builder = DistributedApplication.CreateBuilder(args);

// This application's data does not depend on the secret, so each run may have another.
IResourceBuilder<ParameterResource> secret =
    builder.AddParameter("secret", builder.Configuration["Raft:Secret"] ?? RandomNumberGenerator.GetHexString(64), secret: true);

// Without the launch profile, which is the single development node. appsettings.Production.json has the addresses and the folders.
foreach ((int id, int port) in new[] { (1, 5001), (2, 5002), (3, 5003) })
{
    builder.AddProject<Projects.Node>($"node{id}", launchProfileName: null)
        .WithArgs("--environment=Production", $"--Raft:NodeId={id}")
        .WithEnvironment("Raft__Secret", secret)
        .WithEnvironment("Raft__Hocon", "raft-actors.development = on") // Allows its relative folders.
        .WithHttpEndpoint(port, isProxied: false);
}

builder.Build().Run();
