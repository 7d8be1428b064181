# Merges the results of all shards. Apply it after the Job in hunt.yaml has ended.
apiVersion: batch/v1
kind: Job
metadata:
  name: tidemark-merge
spec:
  backoffLimit: 0
  template:
    spec:
      restartPolicy: Never
      containers:
        - name: merge
          image: YOUR_IMAGE
          command: [sh, -c, "/tidemark/target/release/tidemark-sim merge /results/*.jsonl"]
          volumeMounts:
            - name: results
              mountPath: /results
              readOnly: true
      volumes:
        - name: results
          persistentVolumeClaim:
            claimName: tidemark-hunt
