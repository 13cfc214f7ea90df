# In the repository's root: docker build -f examples/StateMachines/WebCounter/Dockerfile -t counter .
FROM mcr.microsoft.com/dotnet/sdk:10.0 AS build
WORKDIR /source
COPY . .
RUN dotnet publish examples/StateMachines/WebCounter -c Release -o /app
# For operators: kubectl exec counter-1 -- raftactors/raftactors --help
RUN dotnet publish src/RaftActors.Node -c Release -o /app/raftactors

FROM mcr.microsoft.com/dotnet/aspnet:10.0
WORKDIR /app
COPY --from=build /app .
# A new volume that is mounted here belongs to the program, too.
RUN mkdir /data && chown $APP_UID /data
ENV Raft__DataPath=/data
USER $APP_UID
EXPOSE 8080 4001
ENTRYPOINT ["dotnet", "WebCounter.dll"]
