@echo off
rem Builds RaftActors on Windows, with the targets and options that build.sh lists: build test --all
setlocal
cd /d "%~dp0"
if "%~1"=="" (
  findstr /b /c:"  ./build.sh " /c:"                      --" build.sh
  exit /b 0
)
set DOTNET_CLI_TELEMETRY_OPTOUT=1
set DOTNET_NOLOGO=1
dotnet tool restore --verbosity quiet >nul || exit /b 1
dotnet cake build.cake --verbosity=quiet --target %*
