name: Set up Maven
description: Uses the Maven of the runner to install the version that sdk/java requires.
runs:
  using: composite
  steps:
    - shell: bash
      working-directory: ${{ runner.temp }}
      env: {VERSION: 3.10.3}
      run: |
        mvn --batch-mode --quiet dependency:copy -Dartifact="org.apache.maven:apache-maven:$VERSION:tar.gz:bin" -DoutputDirectory=.
        tar --extract --file "apache-maven-$VERSION-bin.tar.gz"
        echo "$PWD/apache-maven-$VERSION/bin" >>"$GITHUB_PATH"
